// Random walks of three and five nodes: crashes that lose what was not synced, messages that are lost, late, repeated and out
// of order, cut links, changes of voters. Then the faults end, and the cluster must serve.
#include "tests/protocol/raft_cluster.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::test;

namespace {

class walk {
public:
  walk(uint64_t seed, int size) : random_(seed), size_(size) {
    cluster_.seed = seed;
    cluster_.first_voters = {1};
    if (seed % 2 == 0) cluster_.settings.append_bytes_max = 1; // one entry per message
    if (seed % 3 == 0) cluster_.settings.snapshot_part_bytes = 50;
    cluster_.tell = [this](const std::string& line) {
      if (lines_.size() > 60) lines_.erase(lines_.begin());
      lines_.push_back(line);
      if (line.find("from a snapshot of the leader") != std::string::npos) ++installed;
    };
    for (int id = 1; id <= size; ++id)
      cluster_.add(id);
    for_pairs([&](int a, int b) { cluster_.link(a, b, true); });
  }

  void run(int steps) {
    for (int i = 0; i < steps && cluster_.broken.empty(); ++i) {
      step();
      if (i % 50 == 0) cluster_.check_logs();
    }
    if (cluster_.broken.empty()) recover();
    std::string trace;
    for (auto& line : lines_)
      trace += line + "\n";
    INFO("seed " << cluster_.seed << ", " << size_ << " nodes\n" << trace);
    REQUIRE(cluster_.broken == "");
  }

  size_t committed = 0, elections = 0, changes = 0, installed = 0;

private:
  template <class Do>
  void for_pairs(Do act) {
    for (int a = 1; a <= size_; ++a)
      for (int b = 1; b <= size_; ++b)
        if (a != b) act(a, b);
  }
  int any_node() { return 1 + static_cast<int>(random_.below(static_cast<uint64_t>(size_))); }

  void step() {
    auto dice = random_.below(1000);
    if (dice < 550) return arrive();
    if (dice < 750) return cluster_.finish_write(any_node());
    if (dice < 900) return pass();
    if (dice < 960) return propose();
    if (dice < 975) return change_voters();
    if (dice < 980) return toggle_link();
    if (dice < 985) return hand_over();
    if (dice < 992) return cluster_.take_snapshot(any_node());
    crash_or_start();
  }

  void arrive() {
    if (cluster_.network.empty()) return;
    auto which = cluster_.network.begin();
    if (random_.below(4) == 0) // out of order
      std::advance(which, static_cast<ptrdiff_t>(random_.below(cluster_.network.size())));
    auto dice = random_.below(30);
    if (dice == 0 || cuts_.contains({which->from, which->to})) {
      cluster_.network.erase(which);
      return;
    }
    if (dice == 1) cluster_.network.push_back(*which); // comes again
    cluster_.deliver(which);
  }
  void pass() {
    cluster_.now += std::chrono::milliseconds{random_.below(40)};
    for (int id = 1; id <= size_; ++id)
      if (cluster_.alive(id) && random_.below(8) != 0) cluster_.tick(id);
  }
  void propose() {
    for (auto id : cluster_.leaders())
      if (cluster_.nodes.at(id).raft->may_propose()) cluster_.propose(id, "x" + std::to_string(++proposals_));
  }
  void change_voters() {
    for (auto id : cluster_.leaders()) {
      auto& raft = *cluster_.nodes.at(id).raft;
      if (!raft.may_change_voters()) continue;
      auto old = raft.voters();
      voters_changed next{old.voters, {}};
      if (old.leaving.empty()) {
        std::set<int> chosen;
        auto count = 1 + 2 * random_.below(static_cast<uint64_t>(size_ + 1) / 2);
        while (chosen.size() < count)
          chosen.insert(any_node());
        next = {voters_of({chosen.begin(), chosen.end()}), old.voters};
      }
      cluster_.propose(id, voters_text(next));
      ++changes;
    }
  }
  void toggle_link() {
    auto a = any_node(), b = any_node();
    if (a == b) return;
    bool cut = cuts_.insert({a, b}).second;
    if (!cut) cuts_.erase({a, b});
    if (random_.below(2) == 0) cluster_.link(b, a, !cut); // else nobody notices
  }
  void hand_over() {
    for (auto id : cluster_.leaders()) {
      auto& n = cluster_.nodes.at(id);
      cluster_.take(n, n.raft->hand_over(cluster_.now));
    }
  }
  void crash_or_start() {
    auto id = any_node();
    if (!cluster_.alive(id)) return start(id);
    cluster_.crash(id, random_.below(2) == 0, random_.below(3));
    // Messages to that process are lost; those from it may still arrive.
    std::erase_if(cluster_.network, [&](auto& m) { return m.to == id; });
    if (random_.below(2) == 0)
      for (int other = 1; other <= size_; ++other)
        if (other != id) cluster_.link(other, id, false);
  }
  void start(int id) {
    cluster_.start(id);
    for (int other = 1; other <= size_; ++other)
      if (other != id && cluster_.alive(other)) {
        cluster_.link(id, other, true);
        cluster_.link(other, id, true);
      }
  }

  // The faults end. In five seconds there is one leader, and what it is told is known to all.
  void recover() {
    cuts_.clear();
    for (int id = 1; id <= size_; ++id)
      if (!cluster_.alive(id)) start(id);
    for_pairs([&](int a, int b) { cluster_.link(a, b, true); });
    quiet_seconds(5);
    cluster_.check_logs();
    if (!cluster_.broken.empty()) return;
    auto leaders = cluster_.leaders();
    if (leaders.size() != 1) {
      cluster_.broken = std::to_string(leaders.size()) + " leaders after five quiet seconds";
      return;
    }
    cluster_.propose(leaders[0], "last");
    quiet_seconds(1);
    auto& told = cluster_.nodes.at(leaders[0]).applied;
    committed = told.size();
    elections = static_cast<size_t>(cluster_.nodes.at(leaders[0]).raft->term().value());
    for (auto& [id, n] : cluster_.nodes)
      if (n.applied != told || told.back().find("last") == std::string::npos)
        cluster_.broken = "node " + std::to_string(id) + " knows " + std::to_string(n.applied.size())
                          + " entries, the leader " + std::to_string(told.size());
  }
  void quiet_seconds(int count) {
    for (int i = 0; i < count * 100 && cluster_.broken.empty(); ++i) {
      cluster_.settle();
      cluster_.now += std::chrono::milliseconds{10};
      for (int id = 1; id <= size_; ++id)
        cluster_.tick(id);
    }
    cluster_.settle();
  }

  seeded_random random_;
  int size_;
  raft_cluster cluster_;
  std::set<std::pair<int, int>> cuts_; // one way
  int proposals_ = 0;
  std::vector<std::string> lines_;
};

void walks(int size, uint64_t seeds) {
  size_t committed = 0, elections = 0, changes = 0, installed = 0;
  uint64_t first = 1;
  if (auto* given = std::getenv("PESSOA_SEED")) first = std::strtoull(given, nullptr, 10), seeds = 1;
  if (auto* given = std::getenv("PESSOA_SEEDS")) seeds = std::strtoull(given, nullptr, 10);
  for (auto seed = first; seed < first + seeds; ++seed) {
    walk one{seed, size};
    one.run(4000);
    committed += one.committed;
    elections += one.elections;
    changes += one.changes;
    installed += one.installed;
  }
  if (seeds == 1) return;
  // The walks have been where it is interesting.
  CHECK(committed > 20 * seeds);
  CHECK(elections > 2 * seeds);
  CHECK(changes > seeds);
  CHECK(installed > seeds / 4);
}

} // namespace

TEST_CASE("raft: three nodes agree through crashes, losses and changes of voters",
          "[protocol][raft][random]") {
  walks(3, 150);
}
TEST_CASE("raft: five nodes agree through crashes, losses and changes of voters",
          "[protocol][raft][random]") {
  walks(5, 100);
}

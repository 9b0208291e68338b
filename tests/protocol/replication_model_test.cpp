// Random walks over everything that can happen to a replicated partition; faults interleave with every step of the
// protocol. A failure prints its seed, and the seed replays it.
#include "schema/seams/random.hpp"
#include "tests/protocol/replication_world.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

// In order: the protocol itself, then what goes wrong.
enum step : uint8_t {
  produce,
  write_unsynced,
  sync,
  deliver,
  ask,
  apply,
  settle, // several prompt steps at once, so that walks get deeper
  pass_little,
  enlist,
  unfence,
  restart,
  faults,
  repeat = faults,
  deliver_copy,
  drop,
  ask_lost,
  pass_long,
  crash,
  wipe,
  fence,
  elect,
  retain,
  evict,
  cut,
  steps
};

class walk {
public:
  walk(uint64_t seed, int nodes, int min_in_sync) : world(nodes, min_in_sync), random_(seed) {
    // Each walk has favourites among the steps, so that some go deep where others never come.
    for (int i = 0; i < steps; ++i)
      weights_[i] =
          i < faults ? std::array{3, 6, 12}[random_.below(3)] : std::array{0, 0, 1, 3}[random_.below(4)];
    if (random_.below(3) != 0) weights_[wipe] = 0;
    for (auto w : weights_)
      sum_ += static_cast<uint64_t>(w);
  }

  // False: something is broken.
  bool run(int length) {
    for (int i = 0; i < length; ++i) {
      take(draw());
      world.check();
      if (!world.broken().empty()) return false;
    }
    return true;
  }

  // The worst that may follow: any replica that may be elected leads at once, whatever it has.
  [[nodiscard]] std::string survives_any_election() const {
    auto electable = world.newest().state.isr;
    auto& eligible = world.newest().state.eligible;
    electable.insert(electable.end(), eligible.begin(), eligible.end());
    for (auto id : electable) {
      auto w = world;
      auto& node = w.at(id);
      w.restart(node, false);
      w.register_node(node);
      w.unfence(node);
      auto& isr = w.newest().state.isr;
      if (std::find(isr.begin(), isr.end(), id) == isr.end())
        for (auto& other : w.nodes)
          if (other.id != id) w.fence(other);
      w.elect(node);
      while (w.apply(node)) {
      }
      w.check();
      if (!w.broken().empty()) return joined("node ", id, " was elected: ", w.broken(), "\n", w.text());
    }
    return {};
  }

  // Faults are over, but for one node that may be gone for good: a record must be committed again.
  [[nodiscard]] std::string heals(std::optional<node_id> dead) const {
    auto w = world;
    w.messages.clear();
    for (auto& node : w.nodes)
      w.set_links(node, {});
    for (size_t i = w.questions.size(); i-- > 0;)
      w.ask(i, true);
    if (dead) {
      w.crash(w.at(*dead), 0);
      w.fence(w.at(*dead));
    }
    auto before = w.acknowledged;
    for (int round = 0; round < 400 && w.broken().empty(); ++round) {
      for (auto& node : w.nodes) {
        if (dead == node.id) continue;
        w.restart(node, false);
        w.register_node(node);
        w.unfence(node);
      }
      if (w.newest().state.leader == node_id{-1})
        for (auto& node : w.nodes)
          if (w.newest().state.leader == node_id{-1} && dead != node.id) w.elect(node);
      for (auto& node : w.nodes)
        while (w.apply(node)) {
        }
      for (int i = 0; i < 12; ++i)
        if (auto endless = settle_all(w); !endless.empty()) return endless;
      w.pass(100ms);
      w.check();
      if (w.newest().state.leader != node_id{-1} && round % 20 == 10)
        w.produce(w.at(w.newest().state.leader));
      if (w.acknowledged > before && round > 20) return w.broken();
    }
    if (!w.broken().empty()) return w.broken();
    // Every good copy was lost, or too few replicas are left: a person must decide.
    auto& p = w.newest().state;
    auto living = [&](auto& ids) {
      return std::any_of(ids.begin(), ids.end(), [&](node_id id) { return dead != id; });
    };
    if (!living(p.isr) && !living(p.eligible)) return {};
    if (static_cast<int>(w.nodes.size()) - (dead ? 1 : 0) < p.min_in_sync) return {};
    return "faults are over, and nothing can be written: " + w.text();
  }

  replication_world world;

private:
  // All that waits happens, in order, for one round of words between the replicas.
  static std::string settle_all(replication_world& w) {
    for (int n = 0; w.deliver(0, false); ++n)
      if (n == 1000) return "the replicas talk without end: " + w.text();
    for (auto& node : w.nodes)
      w.sync(node);
    for (int n = 0; w.ask(0, false); ++n)
      if (n == 1000) return "the controller is asked without end: " + w.text();
    for (auto& node : w.nodes)
      while (w.apply(node)) {
      }
    return {};
  }
  step draw() {
    auto x = static_cast<int64_t>(random_.below(sum_));
    int i = 0;
    while (x >= weights_[i])
      x -= weights_[i++];
    return static_cast<step>(i);
  }
  void take(step next) {
    auto& w = world;
    auto& node = w.nodes[random_.below(w.nodes.size())];
    auto any = [&](size_t size) { return size == 0 ? 0 : random_.below(size); };
    switch (next) {
    case produce:
      for (auto& leader : w.nodes)
        if (random_.below(2) == 0) w.produce(leader);
      return;
    case settle:
      settle_all(w);
      return;
    case repeat:
      w.produce(node, true);
      return;
    case write_unsynced:
      w.write(node);
      return;
    case sync:
      w.sync(node);
      return;
    case deliver:
      w.deliver(any(w.messages.size()), false);
      return;
    case deliver_copy:
      w.deliver(any(w.messages.size()), true);
      return;
    case drop:
      w.drop(any(w.messages.size()));
      return;
    case ask:
      w.ask(any(w.questions.size()), false);
      return;
    case ask_lost:
      w.ask(any(w.questions.size()), true);
      return;
    case apply:
      w.apply(node);
      return;
    case pass_little:
      w.pass(std::chrono::milliseconds{1 + random_.below(600)});
      return;
    case pass_long:
      w.pass(std::chrono::seconds{1 + random_.below(11)});
      return;
    case crash:
      w.crash(node, random_.below(3));
      return;
    case restart:
      w.restart(node, false);
      return;
    case wipe:
      w.restart(node, true);
      return;
    case enlist:
      w.register_node(node);
      return;
    case fence:
      w.fence(node);
      return;
    case unfence:
      w.unfence(node);
      return;
    case elect:
      w.elect(node);
      return;
    case cut: {
      reachability links{{}, random_.below(4) == 0};
      for (auto& other : w.nodes)
        if (other.id != node.id && random_.below(2) == 0) links.unreachable.insert(other.id);
      w.set_links(node, links);
      return;
    }
    case retain:
      if (node.leader) w.retain(node, node.log.log_start + static_cast<int64_t>(random_.below(3)));
      return;
    case evict:
      for (auto& leader : w.nodes)
        w.evict(leader, leader.log.start + static_cast<int64_t>(1 + random_.below(3)));
      return;
    case steps:
      return;
    }
  }

  seeded_random random_;
  std::array<int, steps> weights_{};
  uint64_t sum_ = 0;
};

// PESSOA_WALKS: how many, for a longer look.
uint64_t walks(uint64_t usual) {
  auto* wanted = std::getenv("PESSOA_WALKS");
  return wanted == nullptr ? usual : std::strtoull(wanted, nullptr, 10);
}

void walk_all(int nodes, int min_in_sync, uint64_t count) {
  size_t acknowledged = 0, elections = 0, truncations = 0, restarts = 0, proposals = 0, removals = 0;
  size_t evictions = 0, begun_at_local_start = 0;
  auto* only = std::getenv("PESSOA_WALK"); // one seed, to look at it
  for (uint64_t seed = only ? std::strtoull(only, nullptr, 10) : 1; seed <= count; ++seed) {
    walk one{seed, nodes, min_in_sync};
    INFO("seed " << seed << ", " << nodes << " nodes, min.insync " << min_in_sync);
    auto held = one.run(60 + static_cast<int>(seed % 240));
    INFO(one.world.broken() << "\n" << one.world.text());
    REQUIRE(held);
    REQUIRE(one.survives_any_election() == "");
    if (seed % 8 == 0) {
      REQUIRE(one.heals(std::nullopt) == "");
      for (auto& node : one.world.nodes)
        REQUIRE(one.heals(node.id) == "");
    }
    acknowledged += one.world.acknowledged;
    elections += one.world.elections;
    truncations += one.world.truncations;
    restarts += one.world.restarts_of_log;
    proposals += one.world.proposals;
    removals += one.world.removals;
    evictions += one.world.evictions;
    begun_at_local_start += one.world.begun_at_local_start;
  }
  // The walks have met what they are meant to meet.
  INFO("acknowledged " << acknowledged << " elections " << elections << " truncations " << truncations
                       << " logs begun anew " << restarts << " proposals " << proposals);
  CHECK(acknowledged > count);
  CHECK(elections > count / 2);
  CHECK(truncations > count / 50);
  CHECK(proposals > count / 4);
  CHECK(restarts > 0);
  CHECK(removals > count / 50);
  CHECK(evictions > count / 50);
  CHECK(begun_at_local_start > 0);
}

} // namespace

TEST_CASE("replication: three replicas lose nothing that was committed, whatever order things happen in",
          "[protocol][replication][model]") {
  walk_all(3, 2, walks(9000));
}

TEST_CASE("replication: two replicas survive the loss of one", "[protocol][replication][model]") {
  walk_all(2, 1, walks(3000));
}

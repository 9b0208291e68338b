// Runs the scripts in tests/protocol/raft: a line without indentation is a step, the indented lines below it are what the nodes
// then said, sent, wrote and committed. PESSOA_WRITE_SCENARIOS=1 writes them anew; read the difference before you commit it.
//
//   single                        every message has one entry at most, or 8 bytes of a snapshot; comes first
//   old 3                         node 3 is of a release without snapshots; comes first
//   voters 1 2 3 | observer 4     begins, with links between all
//   silence 2                     node 2 hears nothing for as long as it may wait
//   pass 50                       milliseconds, for everybody
//   settle                        messages arrive and writes end, until nothing is left
//   settle but 3                  the writes of node 3 do not end
//   arrive 1 2 | lose 1 2         the oldest message from 1 to 2
//   disk 2 | full 2               the write of node 2 ends | is refused
//   propose 1 x | change 1 1 2 3  a leader's proposal; the voters that it wants, or the end of a joint change
//   snapshot 1                    of all that node 1 has applied; it is on disk
//   crash 1 | start 1             with nothing of the write under way
//   down 2 1 | up 2 1             node 2 sees the link to node 1 break, or come back
//   hand over 1
#include "tests/protocol/raft_cluster.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>

using namespace pessoa;
using namespace pessoa::test;

namespace {

class script {
public:
  script() { cluster_.settings.first_election_wait = {}; } // the scripts show plain Raft

  // The text with what happens now below each step.
  std::string play(const std::string& text) {
    cluster_.tell = [this](const std::string& line) { out_ += "  " + line + "\n"; };
    std::istringstream lines{text};
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with("  ")) continue;
      out_ += line + "\n";
      if (line.empty() || line[0] == '#') continue;
      INFO(line);
      step(line);
      cluster_.check_logs();
      REQUIRE(cluster_.broken == "");
    }
    return out_;
  }

private:
  void step(const std::string& line) {
    std::istringstream words{line};
    std::string verb;
    words >> verb;
    auto number = [&] {
      int n = 0;
      REQUIRE(words >> n);
      return n;
    };
    auto numbers = [&] {
      std::vector<int> all;
      for (int n = 0; words >> n;)
        all.push_back(n);
      return all;
    };
    if (verb == "single") {
      cluster_.settings.append_bytes_max = 1;
      cluster_.settings.snapshot_part_bytes = 8;
      return;
    }
    if (verb == "snapshot") return cluster_.take_snapshot(number());
    if (verb == "voters") return begin(numbers());
    if (verb == "observer") return join(number());
    if (verb == "silence") return silence(number());
    if (verb == "pass") return pass(number());
    if (verb == "settle") {
      std::string but;
      words >> but;
      auto held = numbers();
      return cluster_.settle({held.begin(), held.end()});
    }
    if (verb == "arrive" || verb == "lose") {
      int from = number(), to = number();
      auto found = std::find_if(cluster_.network.begin(), cluster_.network.end(),
                                [&](auto& m) { return m.from == from && m.to == to; });
      REQUIRE(found != cluster_.network.end());
      if (verb == "lose")
        cluster_.network.erase(found);
      else
        cluster_.deliver(found);
      return;
    }
    if (verb == "disk") return cluster_.finish_write(number());
    if (verb == "full") return cluster_.refuse_write(number());
    if (verb == "propose") {
      int id = number();
      std::string what;
      words >> what;
      return cluster_.propose(id, what);
    }
    if (verb == "change") {
      int id = number();
      return change(id, numbers());
    }
    if (verb == "crash") {
      int id = number();
      cluster_.crash(id);
      std::erase_if(cluster_.network, [&](auto& m) { return m.to == id || m.from == id; });
      return;
    }
    if (verb == "start") {
      int id = number();
      cluster_.start(id);
      return link_all(id);
    }
    if (verb == "down" || verb == "up") {
      int at = number(), other = number();
      return cluster_.link(at, other, verb == "up");
    }
    if (verb == "hand") {
      std::string over;
      words >> over;
      auto& n = cluster_.nodes.at(number());
      return cluster_.take(n, n.raft->hand_over(cluster_.now));
    }
    FAIL("unknown step");
  }

  void begin(const std::vector<int>& ids) {
    cluster_.first_voters = ids;
    for (auto id : ids)
      cluster_.add(id);
    for (auto id : ids)
      link_all(id);
  }
  void join(int id) {
    cluster_.add(id);
    link_all(id);
  }
  void link_all(int id) {
    for (auto& [other, n] : cluster_.nodes)
      if (other != id && n.raft) {
        cluster_.link(id, other, true);
        cluster_.link(other, id, true);
      }
  }
  void silence(int id) {
    cluster_.now += cluster_.settings.election_max;
    cluster_.tick(id);
  }
  void pass(int ms) {
    cluster_.now += std::chrono::milliseconds{ms};
    for (auto& [id, n] : cluster_.nodes)
      cluster_.tick(id);
  }
  void change(int id, const std::vector<int>& wanted) {
    auto now = cluster_.nodes.at(id).raft->voters();
    REQUIRE(cluster_.nodes.at(id).raft->may_change_voters());
    cluster_.propose(id, voters_text(wanted.empty() ? voters_changed{now.voters, {}}
                                                    : voters_changed{voters_of(wanted), now.voters}));
  }

  raft_cluster cluster_;
  std::string out_;
};

} // namespace

TEST_CASE("raft: the scripted scenarios go as they are written", "[protocol][raft]") {
  std::vector<std::filesystem::path> files;
  for (auto& entry : std::filesystem::directory_iterator{PESSOA_SOURCE_DIR "/tests/protocol/raft"})
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  REQUIRE(files.size() >= 8);
  for (auto& path : files) {
    INFO(path.filename().string());
    std::ifstream in{path};
    std::string written{std::istreambuf_iterator<char>{in}, {}};
    auto played = script{}.play(written);
    if (std::getenv("PESSOA_WRITE_SCENARIOS") != nullptr)
      std::ofstream{path} << played;
    else
      CHECK(played == written);
  }
}

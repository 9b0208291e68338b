// Links under random faults: what is said over one generation arrives whole, in order, and after everybody was told of it.
#include "tests/node/peer_fixture.hpp"

using namespace pessoa;
using namespace pessoa::node;
using namespace std::chrono_literals;

namespace {

constexpr int nodes = 3;

// A message that says what it is: the speaker's generation, and its number in it, by lane.
peer::message numbered(peer::lane lane, uint64_t generation, int64_t number) {
  if (lane == peer::lane::control)
    return peer::append_request{leader_epoch{1}, offset{number}, {}, {}, {}, generation};
  peer::replica_fetch out;
  out.from = offset{number};
  out.told = offset{static_cast<int64_t>(generation)};
  return peer::replica_message{out};
}
struct said {
  peer::lane lane;
  uint64_t generation;
  int64_t number;
};
said read(const peer::message& message) {
  if (auto* raft = std::get_if<peer::raft_message>(&message)) {
    auto& m = std::get<peer::append_request>(*raft);
    return {peer::lane::control, m.round, m.from.value()};
  }
  auto& m = std::get<peer::replica_fetch>(std::get<peer::replica_message>(message));
  return {peer::lane::data, static_cast<uint64_t>(m.told.value()), m.from.value()};
}

// Checks each message that one node gets from another.
struct listener {
  uint64_t generation = 0; // told last; 0: down
  uint64_t process = 0;
  struct {
    uint64_t of = 0; // the speaker's
    int64_t next = 0;
  } lanes[2];
};

} // namespace

TEST_CASE("peer links: over any faults a generation is whole or over, and quiet brings everybody back",
          "[peer]") {
  uint64_t base = 1;
  for (uint64_t seed = base; seed < base + 60; ++seed) {
    INFO("seed " << seed);
    peer_world w{seed, seed % 2 == 0};
    std::vector<peer_world::member*> all;
    std::map<std::pair<int, node_id>, listener> heard;
    std::map<std::pair<int, node_id>, int64_t> next[2];
    for (int i = 0; i < nodes; ++i)
      all.push_back(&w.add({node_id{i + 1}}));
    for (int i = 1; i < nodes; ++i)
      all[static_cast<size_t>(i)]->links->set_address(node_id{1}, all[0]->self.address);

    // Reads what came since; changes and words are in one order for each node.
    auto check_all_but = [&](int dead) {
      for (int i = 0; i < nodes; ++i) {
        if (i == dead) continue;
        auto& m = *all[static_cast<size_t>(i)];
        for (auto& event : m.events) {
          if (auto* change = std::get_if<actors::peer_changed>(&event)) {
            auto& l = heard[{i, change->peer.node}];
            if (change->up) REQUIRE(change->peer.generation > l.generation);
            l = {};
            l.generation = change->up ? change->peer.generation : 0;
            l.process = change->peer.process;
            next[0][{i, change->peer.node}] = next[1][{i, change->peer.node}] = 0;
            continue;
          }
          auto& word = *std::get<std::shared_ptr<actors::peer_word>>(event);
          auto& l = heard[{i, word.from.node}];
          auto what = read(word.what);
          REQUIRE(word.from.generation == l.generation);
          REQUIRE(word.from.process == l.process);
          auto& lane = l.lanes[static_cast<size_t>(what.lane)];
          if (lane.of == 0) lane.of = what.generation;
          REQUIRE(lane.of == what.generation); // nothing of another link of the speaker
          REQUIRE(lane.next == what.number);   // nothing lost, nothing twice
          ++lane.next;
        }
        m.events.clear();
      }
    };

    auto check = [&] { check_all_but(-1); };

    // A few messages at once, over the link that stands at this moment.
    auto speak = [&](int from, node_id to) {
      w.settle();
      check();
      auto& l = heard[{from, to}];
      for (auto count = l.generation == 0 ? 0 : 1 + w.random.below(5); count > 0; --count) {
        auto lane = w.random.below(2) == 0 ? peer::lane::control : peer::lane::data;
        auto& number = next[static_cast<size_t>(lane)][{from, to}];
        all[static_cast<size_t>(from)]->links->send(to, numbered(lane, l.generation, number++));
      }
      w.settle();
    };
    for (int step = 0; step < 400; ++step) {
      auto who = static_cast<int>(w.random.below(nodes));
      auto& m = *all[static_cast<size_t>(who)];
      switch (w.random.below(20)) {
      case 0:
        m.loop->any(w.random, [](frail_stream& s) { s.cut(); });
        break;
      case 1:
        m.loop->any(w.random, [](frail_stream& s) { s.silence(); });
        break;
      case 2: { // its process dies, and another begins, there or elsewhere
        if (w.random.below(4) != 0) break;
        auto port = w.random.below(2) == 0 ? m.port() : uint16_t{0};
        w.kill(m);
        for (int other = 1; other <= nodes; ++other) {
          heard.erase({who, node_id{other}});
          next[0].erase({who, node_id{other}});
          next[1].erase({who, node_id{other}});
        }
        check_all_but(who);
        if (w.random.below(2) == 0) w.pass(duration{w.random.below(2'000'000'000)});
        auto& again = w.add({node_id{who + 1}, {}, {}, port});
        all[static_cast<size_t>(who)] = &again;
        for (int other = 0; other < nodes; ++other) // as metadata says it
          if (other != who)
            again.links->set_address(node_id{other + 1}, all[static_cast<size_t>(other)]->self.address);
        break;
      }
      case 3:
      case 4:
        w.pass(duration{w.random.below(400'000'000)});
        break;
      default:
        speak(who,
              node_id{static_cast<int32_t>(1 + (static_cast<uint64_t>(who) + 1 + w.random.below(2)) % 3)});
      }
      check();
    }
    REQUIRE(w.until([&] {
      check();
      for (int i = 0; i < nodes; ++i)
        for (int j = 0; j < nodes; ++j)
          if (auto& l = heard[{i, node_id{j + 1}}];
              i != j && (l.generation == 0 || l.process != all[static_cast<size_t>(j)]->self.process))
            return false;
      return true;
    }));
    w.pass(5s); // silent connections are found, and everything stands
    check();
    for (auto* m : all)
      REQUIRE(m->links->now().up == nodes - 1);
  }
}

// Links between nodes over real sockets and threads.
#include "node/peer/peer_links.hpp"
#include "schema/seams/seams_posix.hpp"

#include <catch2/catch.hpp>

#include <condition_variable>
#include <mutex>

using namespace pessoa;
using namespace pessoa::node;
using namespace std::chrono_literals;

namespace {

class silent_log final : public log_sink {
public:
  void write(log_level, std::string_view, std::string_view) override {}
};

struct shared_state {
  std::mutex mutex;
  std::condition_variable changed;
  template <class Condition>
  bool wait(Condition condition) {
    std::unique_lock lock{mutex};
    return changed.wait_for(lock, 30s, condition);
  }
};

struct real_node {
  real_node(shared_state& state, network& net, pessoa::clock& time, random_source& random, int32_t id,
            size_t data_loop_count)
      : state(state), loop(net.make_loop("peer")) {
    auto socket = *net.listen("127.0.0.1", 0);
    self = {cluster_id{{1}}, node_id{id}, directory_id{{static_cast<uint8_t>(id)}}, random.next() | 1,
            socket->address()};
    peer_links_setup setup{std::move(socket), loop, self, &time, &random, &log, {}};
    for (size_t i = 0; i < data_loop_count; ++i)
      setup.data_loops.push_back(data_loops.emplace_back(net.make_loop("data")).get());
    links = std::make_unique<peer_links>(std::move(setup));
    peer_links_hooks hooks;
    hooks.changed = [this](const actors::peer_changed& change) {
      std::lock_guard guard{this->state.mutex};
      up[change.peer.node] = change.up;
      generations[change.peer.node] = change.up ? change.peer.generation : 0;
      this->state.changed.notify_all();
    };
    hooks.word = [this](std::shared_ptr<actors::peer_word> word) {
      auto& got = std::get<peer::replica_data>(std::get<peer::replica_message>(word->what));
      std::lock_guard guard{this->state.mutex};
      in_order = got.from.value() == next++ && in_order;
      stale_words += word->from.generation != generations[word->from.node] ? 1 : 0;
      bytes_got += got.batches.size();
      this->state.changed.notify_all();
    };
    links->start(std::move(hooks));
  }
  ~real_node() {
    bool stopped = false;
    links->stop([&] {
      std::lock_guard guard{state.mutex};
      stopped = true;
      state.changed.notify_all();
    });
    state.wait([&] { return stopped; });
    links.reset();
  }

  shared_state& state;
  std::vector<std::shared_ptr<io_loop>> data_loops;
  std::shared_ptr<io_loop> loop;
  silent_log log;
  peer_self self;
  std::unique_ptr<peer_links> links;
  std::map<node_id, bool> up; // these under the mutex
  int64_t next = 0;
  bool in_order = true;
  size_t bytes_got = 0;
  std::map<node_id, uint64_t> generations; // 0: down
  size_t stale_words = 0;
};

} // namespace

TEST_CASE("peer sockets: three nodes find each other, and 256 MiB arrive in order", "[peer]") {
  auto net = make_system_network();
  auto time = make_system_clock();
  auto random = make_system_random();
  shared_state state;
  const size_t data_loops = GENERATE(0, 2);
  real_node a{state, *net, *time, *random, 1, data_loops}, b{state, *net, *time, *random, 2, 2 - data_loops},
      c{state, *net, *time, *random, 3, data_loops};
  b.links->set_address(node_id{1}, a.self.address);
  c.links->set_address(node_id{1}, a.self.address);
  REQUIRE(state.wait([&] {
    for (auto* each : {&a, &b, &c})
      if (std::count_if(each->up.begin(), each->up.end(), [](auto& one) { return one.second; }) != 2)
        return false;
    return true;
  }));
  constexpr size_t count = 256, size = 1 << 20;
  auto batches = bytes::take(std::vector<uint8_t>(size, 3));
  for (size_t i = 0; i < count; ++i) {
    peer::replica_data message;
    message.from = offset{static_cast<int64_t>(i)};
    message.batches = batches;
    a.links->send(node_id{2}, peer::replica_message{message});
    // As the protocols above do: not more under way than is asked for.
    REQUIRE(state.wait([&] { return (i + 1) * size <= b.bytes_got + (32u << 20); }));
  }
  REQUIRE(state.wait([&] { return b.bytes_got == count * size; }));
  CHECK(b.in_order);
  CHECK(a.links->now().renewals == 0);
}

TEST_CASE("peer sockets: a data loop delivers nothing after its generation has ended", "[peer]") {
  const auto net = make_system_network();
  const auto time = make_system_clock();
  const auto random = make_system_random();
  shared_state state;
  real_node receiver{state, *net, *time, *random, 1, 2};
  for (int life = 0; life < 20; ++life) {
    real_node sender{state, *net, *time, *random, 2, 2};
    sender.links->set_address(node_id{1}, receiver.self.address);
    REQUIRE(state.wait([&] { return sender.up[node_id{1}] && receiver.up[node_id{2}]; }));
    int64_t before = 0;
    REQUIRE(state.wait([&] { return (before = receiver.next) >= 0; }));
    for (int i = 0; i < 5'000; ++i)
      sender.links->send(node_id{1}, peer::replica_message{peer::replica_data{}});
    REQUIRE(state.wait([&] { return receiver.next > before; }));
  }
  REQUIRE(state.wait([&] { return !receiver.up[node_id{2}]; }));
  const std::lock_guard guard{state.mutex};
  CHECK(receiver.stale_words == 0);
}

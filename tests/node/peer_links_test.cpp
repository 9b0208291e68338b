// Links between nodes in virtual time: who is up, who is let in, what breaks and what comes back.
#include "node/peer/frame.hpp"
#include "node/peer/frame_stream.hpp"
#include "node/peer/handshake.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/wire/peer_codec.hpp"
#include "tests/node/peer_fixture.hpp"

using namespace pessoa;
using namespace pessoa::node;
using namespace std::chrono_literals;

namespace {

const node_id one{1}, two{2}, three{3};

peer::message vote(int32_t term) { return peer::vote_answer{leader_epoch{term}, false, true}; }
int32_t term_of(const actors::peer_word& word) {
  return std::get<peer::vote_answer>(std::get<peer::raft_message>(word.what)).term.value();
}
peer::message data(size_t count, int64_t from = 0) {
  peer::replica_data out;
  out.from = offset{from};
  out.batches = bytes::take(std::vector<uint8_t>(count, 7));
  return peer::replica_message{out};
}

bool with_and_without_data_loops() { return GENERATE(false, true); }

// Two nodes, of which the first knows the second's address.
struct pair_of_nodes : peer_world {
  explicit pair_of_nodes(peer_limits limits = {})
      : peer_world(5, with_and_without_data_loops()), a(add({one, {}, {}, 0, limits, {}})),
        b(add({two, {}, {}, 0, limits, {}})) {
    a.links->set_address(two, b.self.address);
  }
  bool both_up() {
    return until([&] { return a.is_up(two) && b.is_up(one); });
  }
  member &a, &b;
};

} // namespace

TEST_CASE("peer links: a node that knows one address makes a link in both directions", "[peer]") {
  pair_of_nodes w;
  w.settle();
  CHECK(w.a.is_up(two));
  REQUIRE(w.b.changes.size() == 1);
  CHECK(w.b.changes[0].up);
  CHECK(w.b.changes[0].peer.node == one);
  CHECK(w.b.changes[0].peer.process == w.a.self.process);
  CHECK(w.b.changes[0].directory == w.a.self.directory);
  CHECK(w.a.logged("node 2 at " + w.b.self.address + " is up"));

  w.a.links->send(two, vote(1));
  w.b.links->send(one, vote(2));
  w.settle();
  REQUIRE(w.b.words.size() == 1);
  CHECK(term_of(*w.b.words[0]) == 1);
  CHECK(w.b.words[0]->from == w.b.changes[0].peer);
  REQUIRE(w.a.words.size() == 1);
  CHECK(term_of(*w.a.words[0]) == 2);
}

TEST_CASE("peer links: a node that knows one address learns all", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  auto& b = w.add({two});
  auto& c = w.add({three});
  b.links->set_address(one, a.self.address);
  c.links->set_address(one, a.self.address);
  REQUIRE(w.until([&] { return b.is_up(three) && c.is_up(two) && a.is_up(two) && a.is_up(three); }));
  w.pass(1s);
  CHECK(a.links->now().up == 2);
}

TEST_CASE("peer links: messages of one lane arrive in order, and batches as they were", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  for (int i = 0; i < 1000; ++i)
    w.a.links->send(two, vote(i));
  for (int i = 0; i < 20; ++i)
    w.a.links->send(two, data(100'000, i));
  w.settle();
  REQUIRE(w.b.words.size() == 1020);
  int32_t votes = 0;
  int64_t batches = 0;
  for (auto& word : w.b.words)
    if (auto* replica = std::get_if<peer::replica_message>(&word->what)) {
      auto& got = std::get<peer::replica_data>(*replica);
      CHECK(got.from.value() == batches++);
      CHECK(got.batches == bytes::take(std::vector<uint8_t>(100'000, 7)));
    } else {
      CHECK(term_of(*word) == votes++);
    }
}

TEST_CASE("peer links: a process that ends is down at once, and the next one at its address is up",
          "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.pass(2s);
  auto port = w.b.port();
  auto process = w.b.self.process;
  w.kill(w.b);
  w.pass(50ms); // its socket may close a moment after its connections
  REQUIRE_FALSE(w.a.is_up(two));
  CHECK(w.a.changes.back().peer.process == process);
  CHECK(w.a.changes.back().why == "connection refused");
  w.pass(3s);
  REQUIRE(w.a.changes.size() == 2); // told once

  auto& again = w.add({two, {}, {}, port});
  REQUIRE(w.until([&] { return w.a.is_up(two); }));
  CHECK(w.a.changes.back().peer.process == again.self.process);
  CHECK(w.a.changes.back().peer.generation > w.a.changes[0].peer.generation);
}

TEST_CASE("peer links: a node that comes back elsewhere is found by its own word", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.kill(w.b);
  auto& moved = w.add({two});
  moved.links->set_address(one, w.a.self.address);
  REQUIRE(w.until([&] { return w.a.is_up(two) && moved.is_up(one); }));
}

TEST_CASE("peer links: a node that listens everywhere is found where it was seen", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  auto& b = w.add({two, {}, {}, 0, {}, {}, "0.0.0.0"});
  a.links->set_address(two, b.self.address);
  w.pass(1s);
  CHECK(a.loop->connects == 0);
  b.links->set_address(one, a.self.address);
  w.settle();
  CHECK(a.is_up(two));
  CHECK(a.logged("node 2 at 127.0.0.1:" + std::to_string(b.port()) + " is up"));
  CHECK(b.logged("started with 'advertise'"));
}

TEST_CASE("peer links: waiting messages share one write, which comes before the next task", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  const auto writes = [&] { return w.a.loop->newest(0).frame_writes + w.a.loop->newest(1).frame_writes; };
  const auto before = writes();
  size_t at_next_task = 0;
  w.a.links->send(two, data(100));
  w.a.loop->post([&] { at_next_task = writes(); });
  w.a.links->send(two, data(0, 1));
  w.settle();
  CHECK(at_next_task == before + 1);
  CHECK(writes() == before + 1);
  CHECK(w.b.words.size() == 2);
}

TEST_CASE("peer links: a broken connection renews the whole link and is no end of the node", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.pass(2s);
  for (size_t lane : {0, 1}) {
    auto a_before = w.a.changes.size(), b_before = w.b.changes.size();
    auto generation = w.a.changes.back().peer.generation;
    w.a.loop->newest(lane).cut();
    w.settle();
    REQUIRE(w.until([&] { return w.a.changes.size() > a_before && w.b.changes.size() > b_before; }));
    w.pass(2s);
    CHECK(w.a.changes.size() == a_before + 1);
    CHECK(w.b.changes.size() == b_before + 1);
    CHECK(w.a.changes.back().up);
    CHECK(w.a.changes.back().peer.generation > generation);
    CHECK(w.a.changes.back().peer.process == w.b.self.process);
    w.a.links->send(two, vote(9));
    w.settle();
    CHECK(w.b.words.back()->from.generation == w.b.changes.back().peer.generation);
  }
  CHECK(w.a.links->now().renewals == 2);
  CHECK(w.a.logged("has a new link: the connection was reset"));
}

TEST_CASE("peer links: a connection that is dead in one direction is found and renewed", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.a.loop->newest().silence(); // the data lane
  w.pass(5s);
  CHECK(w.a.changes.size() == 2);
  CHECK(w.a.changes.back().up);
  w.a.links->send(two, data(10));
  w.settle();
  CHECK(w.b.words.size() == 1);
}

TEST_CASE("peer links: a silent control connection is renewed after the lease, and nobody is down",
          "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.a.loop->newest(1).silence();
  w.pass(1200ms);
  CHECK(w.a.broken == std::vector{two});
  REQUIRE(w.a.changes.size() == 2);
  CHECK(w.a.changes.back().up);
}

TEST_CASE("peer links: when one node can call and the other cannot, both know within two leases", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.a.loop->blocked = true;
  for (size_t i : {0, 1})
    w.a.loop->newest(i).silence();
  w.pass(2100ms);
  CHECK_FALSE(w.a.is_up(two));
  CHECK_FALSE(w.b.is_up(one));
  w.pass(20s);
  CHECK(w.a.changes.size() == 2);
  CHECK(w.b.changes.size() == 2);
}

TEST_CASE("peer links: a node that falls silent is down after its lease", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  for (auto* loop : {w.a.loop.get(), w.b.loop.get()})
    for (size_t i : {0, 1})
      loop->newest(i).silence();
  w.pass(900ms);
  CHECK(w.a.is_up(two));
  w.pass(300ms);
  CHECK(w.a.changes.at(1).why == "no heartbeat for 1 s");
  REQUIRE(w.both_up()); // over new connections
}

TEST_CASE("peer links: a listener that never answers delays nobody else", "[peer]") {
  peer_world w;
  auto hole = *w.net.listen("127.0.0.1", 0);
  auto& a = w.add({one});
  auto& c = w.add({three});
  a.links->set_address(two, hole->address());
  a.links->set_address(three, c.self.address);
  w.settle();
  CHECK(a.is_up(three));
  w.pass(5s);
  CHECK(a.is_up(three));
  CHECK_FALSE(a.is_up(two));
  CHECK(a.logged("node 2 at " + hole->address() + " is down: no heartbeat for 1 s"));
  CHECK(a.loop->connects < 14);
}

TEST_CASE("peer links: an address at which nobody listens is tried ever less often", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  a.links->set_address(two, "127.0.0.1:1");
  w.settle();
  REQUIRE(a.changes.size() == 1);
  CHECK(a.changes[0].why == "connection refused");
  CHECK(a.changes[0].peer.process == 0);
  w.pass(10s);
  CHECK(a.changes.size() == 1);
  CHECK(a.loop->connects / 2 > 15);
  CHECK(a.loop->connects / 2 < 60);
}

TEST_CASE("peer links: strangers are turned away with a reason that both sides log", "[peer]") {
  peer_world w;
  auto& a = w.add({one, {}, {}, 0, {}, {{two, peer_world::directory_of(two)}}});
  auto refused = [&](peer_world::options o, node_id to, const std::string& why) {
    auto& b = w.add(std::move(o));
    b.links->set_address(to, a.self.address);
    w.pass(3s);
    CAPTURE(why, a.log.lines, b.log.lines);
    CHECK(a.logged(why));
    CHECK(b.logged(why));
    CHECK_FALSE(a.is_up(b.self.node));
    CHECK_FALSE(b.is_up(to));
    CHECK(b.log.lines.size() < 6); // not at each attempt
    w.kill(b);
  };
  refused({two, cluster_id{{7}}}, one, "the caller belongs to cluster");
  refused({two, {}, directory_id{{7}}}, one, "a node whose disk was replaced joins as a new one");
  refused({three}, two, "this is node 1, not node 2");
  auto& same = w.add({one});
  same.links->set_address(two, a.self.address);
  w.pass(1s);
  CHECK(a.links->now().refused > 0);
}

TEST_CASE("peer links: two living processes with one identity are told apart, and the first one stays",
          "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  auto& copy = w.add({two});
  copy.links->set_address(one, w.a.self.address);
  w.pass(5s);
  CHECK(w.a.changes.size() == 1);
  CHECK(w.a.logged("was a data directory copied?"));
  CHECK(copy.logged("was a data directory copied?"));
  CHECK_FALSE(copy.is_up(one));
  w.kill(w.b);
  REQUIRE(w.until([&] { return copy.is_up(one); }));
  CHECK(w.a.changes.back().peer.process == copy.self.process);
}

TEST_CASE("peer links: a node that was given its own address finds out", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  a.links->set_address(two, a.self.address);
  w.pass(2s);
  CHECK_FALSE(a.is_up(two));
  CHECK(a.logged("node 2 at " + a.self.address));
}

TEST_CASE("peer links: a node that stops says so, and leaves nothing behind", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  bool stopped = false;
  w.b.links->stop([&] { stopped = true; });
  REQUIRE(w.until([&] { return stopped; }));
  REQUIRE_FALSE(w.a.is_up(two));
  CHECK(w.a.changes.size() == 2);
  auto told = w.b.changes.size();
  w.a.links->send(two, vote(1));
  w.b.links->send(one, vote(1));
  w.pass(2s);
  CHECK(w.b.changes.size() == told);
  CHECK(w.a.words.empty());
}

TEST_CASE("peer links: links that never began stop as well", "[peer]") {
  peer_world w;
  test::kept_log log;
  auto socket = *w.net.listen("127.0.0.1", 0);
  auto loop = w.net.make_loop("peer");
  peer_self self{w.cluster, one, {}, 7, socket->address()};
  auto links = std::make_unique<peer_links>(
      peer_links_setup{std::move(socket), loop, self, &w.time, &w.random, &log, {}});
  links->send(two, vote(1));
  bool stopped = false;
  links->stop([&] { stopped = true; });
  w.settle();
  CHECK(stopped);
  CHECK(links->now().dropped == 1);
  links.reset();
  w.settle();
}

// -- bounds ---

TEST_CASE("peer links: what the receiver keeps holds the sender back, and not its control lane", "[peer]") {
  peer_limits limits;
  limits.window_bytes = {1 << 20, 1 << 20};
  pair_of_nodes w{limits};
  REQUIRE(w.both_up());
  for (int i = 0; i < 30; ++i)
    w.a.links->send(two, data(100'000, i));
  w.a.links->send(two, vote(1));
  w.pass(2s);
  REQUIRE(w.b.words.size() == 12); // eleven reach beyond the window
  CHECK(w.a.links->now().queued_bytes > 1'800'000);
  CHECK(w.a.changes.size() == 1);
  size_t got = 0;
  while (!w.b.words.empty()) {
    got += w.b.words.size();
    w.b.words.clear();
    w.b.events.clear();
    w.settle();
  }
  CHECK(got == 31);
  CHECK(w.a.links->now().queued_bytes == 0);
}

TEST_CASE("peer links: a queue above its bound renews the link, and what comes after it is not mixed up",
          "[peer]") {
  peer_limits limits;
  limits.window_bytes = {1 << 20, 1 << 20};
  limits.queue_bytes_max = {2 << 20, 2 << 20};
  pair_of_nodes w{limits};
  REQUIRE(w.both_up());
  w.a.links->send(two, data(1));
  w.settle();
  for (int i = 0; i < 40; ++i)
    w.a.links->send(two, data(100'000, i));
  REQUIRE(w.until([&] { return w.a.changes.size() == 2 && w.b.changes.size() == 2; }));
  CHECK(w.a.logged("above the limit"));
  CHECK(w.a.changes.back().up);
  auto old = w.b.words.size();
  w.a.links->send(two, data(1, 1000));
  w.settle();
  REQUIRE(w.b.words.size() == old + 1);
  CHECK(w.b.words.back()->from.generation > w.b.words.front()->from.generation);
}

TEST_CASE("peer links: a message that is larger than nodes take is not sent", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.a.links->send(two, data(pessoa::message_bytes_max + (2 << 20)));
  w.a.links->send(two, data(7 << 20));
  w.settle();
  CHECK(w.b.words.size() == 1);
  CHECK(w.a.links->now().dropped == 1);
  CHECK(w.a.logged("exceeds the size limit"));
}

// -- a peer that is none ---

namespace {

// Writes by hand to a node's peer port; what came back.
struct stranger {
  peer_world& world;
  kj::Own<kj::AsyncIoStream> stream;
  std::vector<uint8_t> out, in = std::vector<uint8_t>(1 << 16);
  size_t got = 0;
  bool ended = false;
  kj::Promise<void> writing = nullptr, reading = nullptr;

  stranger(peer_world& world, peer_world::member& to) : world(world), stream(world.net.connect(to.port())) {
    reading = read().eagerlyEvaluate([this](kj::Exception&&) { ended = true; });
  }
  kj::Promise<void> read() {
    return stream->tryRead(in.data() + got, 1, in.size() - got)
        .then([this](size_t count) -> kj::Promise<void> {
          got += count;
          ended = count == 0;
          if (ended) return kj::READY_NOW;
          return read();
        });
  }
  void say(byte_view what) { out.insert(out.end(), what.begin(), what.end()); }
  void say(frame_head::kind kind, peer::lane lane, const bytes& message, const bytes& batches = {}) {
    say(encode_head({kind, lane, static_cast<uint32_t>(message.size()), static_cast<uint32_t>(batches.size()),
                     crc32c(message)}));
    say(message);
    say(batches);
  }
  void send() {
    writing = stream->write(out.data(), out.size()).eagerlyEvaluate([](kj::Exception&&) {});
    world.settle();
  }
  [[nodiscard]] std::string text() const { return {in.begin(), in.begin() + static_cast<ptrdiff_t>(got)}; }
};

wire::link_hello hello_of(peer_world& w, node_id node) {
  wire::link_hello hello;
  hello.version_min = hello.version_max = link_version_max;
  hello.cluster = w.cluster;
  hello.node = node;
  hello.directory = peer_world::directory_of(node);
  hello.process = 77;
  hello.generation = 1;
  return hello;
}

} // namespace

TEST_CASE("peer links: who speaks another protocol is told, and named in one line", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  for (int i = 0; i < 5; ++i) {
    stranger browser{w, a};
    browser.say(as_bytes("GET / HTTP/1.1\r\nHost: a\r\n\r\n"));
    browser.send();
    CHECK(browser.text().find("This port speaks the protocol between nodes, not HTTP") != std::string::npos);
    w.pass(1s);
    CHECK(browser.ended);
  }
  CHECK(a.log.lines.size() == 1);
  CHECK(a.logged("the peer speaks HTTP"));
  CHECK(a.links->now().refused == 5);
}

TEST_CASE("peer links: a broken stream is told in the words for people", "[peer]") {
  auto told = [](const char* text) {
    return stream_error({kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::heapString(text)})
        .message;
  };
  CHECK(told("::writev(fd, iov.begin(), iov.size()): Broken pipe; iovTotal = 80") == "Broken pipe");
  CHECK(told("the connection was reset") == "the connection was reset");
}

TEST_CASE("peer links: a handshake that does not come in time ends the connection", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  stranger mute{w, a};
  w.pass(900ms);
  CHECK_FALSE(mute.ended);
  w.pass(200ms);
  CHECK(mute.ended);
}

TEST_CASE("peer links: a version that is too far away is refused with both ranges", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  stranger newer{w, a};
  auto hello = hello_of(w, two);
  hello.version_min = 6;
  hello.version_max = 7;
  newer.say(frame_head::kind::signal, peer::lane::control, wire::encode_signal(hello));
  newer.send();
  CHECK(newer.text().find("the caller 6 to 7") != std::string::npos);
  CHECK(a.logged("the caller 6 to 7"));
}

TEST_CASE("peer links: a node before release 0.4 is refused by name", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  stranger older{w, a};
  auto hello = hello_of(w, two);
  hello.version_min = 1;
  hello.version_max = 3;
  older.say(frame_head::kind::signal, peer::lane::control, wire::encode_signal(hello));
  older.send();
  CHECK_THAT(older.text(), Catch::Contains("node 2 runs a release before 0.6: stop all older nodes"));
  CHECK(a.logged("node 2 runs a release before 0.6"));
}

TEST_CASE("peer links: version 4 gets no link while the metadata speaks against its node", "[peer]") {
  peer_world w;
  auto& a = w.add({one});
  auto& older = w.add({two, {}, {}, 0, {}, {}, "127.0.0.1", 4});
  auto& newer = w.add({three});
  const auto refuse = [&] { a.older_refusal = {ec::unsupported_version, "it is too old"}; };
  SECTION("this node dials") {
    refuse();
    older.loop->blocked = true;
    a.links->set_address(two, older.self.address);
  }
  SECTION("the other one dials") {
    refuse();
    older.links->set_address(one, a.self.address);
  }
  SECTION("they have a link already") {
    a.links->set_address(two, older.self.address);
    REQUIRE(w.until([&] { return a.is_up(two); }));
    CHECK(a.changes.back().version == 4);
    refuse();
  }
  REQUIRE(w.until([&] { return a.logged("it is too old") && !a.is_up(two); }));
  a.links->set_address(three, newer.self.address);
  w.pass(3s);
  CHECK(a.is_up(three));
  CHECK_FALSE(a.is_up(two));
  CHECK_FALSE(older.is_up(one));
}

TEST_CASE("peer links: frames that lie about themselves end their connection and nothing else", "[peer]") {
  pair_of_nodes w;
  REQUIRE(w.both_up());
  w.pass(1s);
  auto greeting = wire::encode_signal(hello_of(w, three));
  auto message = wire::encode_peer(vote(1)).message;
  auto expect_end = [&](const std::string& what, auto speak) {
    INFO(what);
    stranger liar{w, w.b};
    liar.say(frame_head::kind::signal, peer::lane::control, greeting);
    speak(liar);
    liar.send();
    w.pass(1s);
    CHECK(liar.ended);
  };
  expect_end("too large", [&](stranger& s) {
    s.say(encode_head({frame_head::kind::message, peer::lane::control, 8, 1u << 30, 0}));
  });
  expect_end("damaged head", [&](stranger& s) {
    auto head = encode_head({frame_head::kind::message, peer::lane::control, 8, 0, 0});
    head[9] ^= 1;
    s.say(head);
  });
  expect_end("wrong checksum", [&](stranger& s) {
    s.say(encode_head({frame_head::kind::message, peer::lane::control, static_cast<uint32_t>(message.size()),
                       0, crc32c(message) + 1}));
    s.say(message);
  });
  expect_end("the other lane",
             [&](stranger& s) { s.say(frame_head::kind::message, peer::lane::data, message); });
  expect_end("nonsense", [&](stranger& s) {
    s.say(frame_head::kind::message, peer::lane::control, bytes::take(std::vector<uint8_t>(64, 0xff)));
  });
  CHECK(w.b.words.empty());
  CHECK(w.b.is_up(one));
  CHECK(w.a.changes.size() == 1);
}

TEST_CASE("peer links: a peer that sends more than it was granted is cut", "[peer]") {
  peer_limits limits;
  limits.window_bytes = {1 << 20, 1 << 20};
  limits.message_bytes_max = {2 << 20, 2 << 20};
  peer_world w;
  auto& a = w.add({one, {}, {}, 0, limits, {}});
  stranger flood{w, a};
  auto hello = hello_of(w, two);
  hello.lane = peer::lane::data;
  flood.say(frame_head::kind::signal, peer::lane::data, wire::encode_signal(hello));
  auto parts = wire::encode_peer(data(1 << 20));
  for (int i = 0; i < 40; ++i)
    flood.say(frame_head::kind::message, peer::lane::data, parts.message, parts.batches);
  flood.send();
  w.pass(1s);
  CHECK(flood.ended);
  CHECK(a.links->now().messages_received < 12);
  CHECK(a.words.empty()); // nothing of it counts before the link is whole
}

// Several nodes' links in one thread and virtual time, on a network whose connections can be cut and silenced.
#pragma once

#include "node/peer/peer_links.hpp"
#include "tests/support/deterministic_system.hpp"
#include "tests/support/one_thread_network.hpp"

#include <catch2/catch.hpp>
#include <kj/debug.h>

#include <list>

namespace pessoa::node {

// A connection as its caller has it, until a test interferes.
class frail_stream final : public kj::AsyncIoStream {
public:
  frail_stream(kj::Own<kj::AsyncIoStream> inner, std::vector<frail_stream*>& open)
      : inner_(kj::mv(inner)), open_(open) {
    open_.push_back(this);
  }
  ~frail_stream() { std::erase(open_, this); }

  void cut() { cut_.fulfiller->fulfill(); } // as a reset
  void silence() { silent_ = true; }        // what is sent vanishes, and nothing comes
  size_t frame_writes = 0;

  kj::Promise<size_t> tryRead(void* to, size_t min, size_t max) override {
    auto reading = inner_->tryRead(to, min, max).then([this](size_t count) -> kj::Promise<size_t> {
      if (silent_) return kj::NEVER_DONE;
      return count;
    });
    return reading.exclusiveJoin(until_cut<size_t>());
  }
  kj::Promise<void> write(const void* data, size_t count) override {
    if (silent_) return kj::READY_NOW;
    return inner_->write(data, count).exclusiveJoin(until_cut<void>());
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    ++frame_writes;
    if (silent_) return kj::READY_NOW;
    return inner_->write(pieces).exclusiveJoin(until_cut<void>());
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void shutdownWrite() override { inner_->shutdownWrite(); }

private:
  template <class T>
  kj::Promise<T> until_cut() {
    return when_cut_.addBranch().then(
        []() -> kj::Promise<T> { return KJ_EXCEPTION(DISCONNECTED, "the connection was reset"); });
  }
  kj::Own<kj::AsyncIoStream> inner_;
  std::vector<frail_stream*>& open_;
  kj::PromiseFulfillerPair<void> cut_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> when_cut_ = cut_.promise.fork();
  bool silent_ = false;
};

// A loop whose outgoing connections a test can reach, in the order in which they were made.
class frail_loop final : public io_loop {
public:
  explicit frail_loop(std::shared_ptr<io_loop> inner) : inner_(std::move(inner)) {}
  ~frail_loop() noexcept override {}
  void post(std::function<void()> task) override { inner_->post(std::move(task)); }
  kj::Timer& timer() override { return inner_->timer(); }
  kj::Own<acceptor> accept_from(std::shared_ptr<listening_socket> socket) override {
    return inner_->accept_from(std::move(socket));
  }
  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(std::string host, uint16_t port,
                                                  duration timeout) override {
    ++connects;
    if (blocked) return kj::NEVER_DONE;
    return inner_->connect(std::move(host), port, timeout).then([this](kj::Own<kj::AsyncIoStream> made) {
      return kj::Own<kj::AsyncIoStream>{kj::heap<frail_stream>(kj::mv(made), open_)};
    });
  }
  // The newest open one but `back`.
  frail_stream& newest(size_t back = 0) { return *open_.at(open_.size() - 1 - back); }
  // One of those that are open, drawn.
  template <class Act>
  void any(random_source& random, Act act) {
    if (!open_.empty()) act(*open_[random.below(open_.size())]);
  }
  size_t connects = 0;
  bool blocked = false; // new connections get no answer

private:
  std::shared_ptr<io_loop> inner_;
  std::vector<frail_stream*> open_; // in the order of their making
};

class peer_world {
public:
  struct options {
    node_id node{1};
    std::optional<cluster_id> cluster;
    std::optional<directory_id> directory;
    uint16_t port = 0;
    peer_limits limits;
    std::map<node_id, directory_id> registered; // what it knows of others
    std::string host = "127.0.0.1";
    uint16_t version_max = peer::version_max;
  };
  struct member {
    peer_self self;
    std::shared_ptr<frail_loop> loop;
    test::kept_log log;
    std::unique_ptr<peer_links> links;
    std::vector<actors::peer_changed> changes;
    std::vector<node_id> broken;
    std::vector<std::shared_ptr<actors::peer_word>> words;
    // Both, in the order in which they came.
    std::vector<std::variant<actors::peer_changed, std::shared_ptr<actors::peer_word>>> events;
    std::vector<std::function<void(result<node_id>)>> asked_for_ids;
    error older_refusal; // its answer about a node that speaks only version 4

    [[nodiscard]] bool is_up(node_id other) const {
      for (auto change = changes.rbegin(); change != changes.rend(); ++change)
        if (change->peer.node == other) return change->up;
      return false;
    }
    [[nodiscard]] bool logged(const std::string& part) const {
      for (auto& line : log.lines)
        if (line.find(part) != std::string::npos) return true;
      return false;
    }
    [[nodiscard]] uint16_t port() const { return parse_host_port(self.address)->port; }
  };

  explicit peer_world(uint64_t seed = 5, bool has_data_loops = false)
      : random(seed), has_data_loops_(has_data_loops) {}
  ~peer_world() {
    while (!members_.empty())
      kill(members_.front());
    settle();
  }

  // A node that listens and knows nobody.
  member& add(options o) {
    auto socket = *net.listen(o.host, o.port);
    auto& m = members_.emplace_back();
    m.self = {o.cluster.value_or(cluster),
              o.node,
              o.directory.value_or(directory_of(o.node)),
              random.next() | 1,
              socket->address(),
              o.version_max};
    m.loop = std::make_shared<frail_loop>(net.make_loop("peer"));
    peer_links_setup setup{std::move(socket), m.loop, m.self, &time, &random, &m.log, o.limits};
    if (has_data_loops_)
      setup.data_loops = {m.loop.get()}; // the same one, so that faults reach its connections
    m.links = std::make_unique<peer_links>(std::move(setup));
    peer_links_hooks hooks;
    hooks.word = [&m](std::shared_ptr<actors::peer_word> word) {
      m.events.emplace_back(word);
      m.words.push_back(std::move(word));
    };
    hooks.changed = [&m](const actors::peer_changed& change) {
      m.events.emplace_back(change);
      m.changes.push_back(change);
    };
    hooks.broken = [&m](node_id node) { m.broken.push_back(node); };
    hooks.reserve_node_id = [&m](auto answer) { m.asked_for_ids.push_back(std::move(answer)); };
    hooks.directory_of = [known = o.registered](node_id node) -> std::optional<directory_id> {
      auto found = known.find(node);
      return found == known.end() ? std::nullopt : std::optional{found->second};
    };
    hooks.refuse_older = [&m](node_id) { return m.older_refusal; };
    m.links->start(std::move(hooks));
    return m;
  }
  // Its process ends: connections and socket close.
  void kill(member& m) {
    m.links.reset();
    settle();
    m.words.clear();
    members_.remove_if([&](member& each) { return &each == &m; });
  }

  void settle() { net.run(); }
  void pass(duration span) {
    for (auto end = time.now() + span;;) {
      settle();
      if (end <= time.now()) return;
      auto step = end - time.now();
      if (auto next = net.until_next_timer()) step = std::min(step, std::max(*next, duration{1}));
      time.pass(step);
      net.pass(step);
    }
  }
  // Until it is so, at most ten seconds.
  template <class Condition>
  bool until(Condition condition) {
    for (int i = 0; i < 1000; ++i) {
      settle();
      if (condition()) return true;
      pass(std::chrono::milliseconds{10});
    }
    return false;
  }

  static directory_id directory_of(node_id node) {
    return directory_id{{1, static_cast<uint8_t>(node.value())}};
  }

  const cluster_id cluster{{9, 9, 9}};
  seeded_random random;
  test::virtual_clock time;
  test::one_thread_network net;

private:
  const bool has_data_loops_;
  std::list<member> members_;
};

} // namespace pessoa::node

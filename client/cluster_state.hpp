// The state behind the public handles: the thread, the engine, and waiting for it from other threads. Not
// installed.
#pragma once

#include "client/answer.hpp"
#include "client/core/home_process.hpp"
#include "client/rpc/engine.hpp"
#include "pessoa/cluster.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

namespace pessoa::client {

struct cluster::state : std::enable_shared_from_this<cluster::state> {
  // `net` must outlive it.
  state(runtime& in, network& net, std::unique_ptr<network> owned, client::settings s, client_config c,
        const credentials& login);
  ~state();

  // Each public call begins here. Errors: the process was forked since (home_process); those of runtime::begin_call().
  [[nodiscard]] result<void> begin_call() const {
    PESSOA_CHECK(process_.check());
    return host->begin_call();
  }
  // The same for a call that cannot fail, so that a loop around it does not stop virtual time.
  void yield() const { (void)host->begin_call(); }
  [[nodiscard]] bool in_fork() const { return process_.left(); }
  // The loop will not run for this caller: a handle cannot be closed, only left behind.
  [[nodiscard]] bool orphaned() const { return in_fork() || !host->is_reachable(); }
  [[nodiscard]] bool on_loop() const { return host->on_loop(loop_thread_); }
  // At once on the loop itself; else there, and waits for it.
  void run_on_loop(const std::function<void()>& task) const;
  void close();

  // Asks on the loop and waits. On the loop itself: invalid_argument.
  template <class T>
  result<T> wait(std::function<kj::Promise<result<T>>(engine&)> ask) const {
    PESSOA_CHECK(begin_call());
    if (on_loop()) return {ec::invalid_argument, "a blocking function was called from a callback"};
    auto slot = std::make_shared<answer_slot<T>>();
    const auto answered = slot->receiver();
    loop->post([core = core, slot = std::move(slot), ask = std::move(ask)] {
      if (core->stopped()) return;
      core->run(ask(*core).then([slot](result<T> answer) { slot->give(std::move(answer)); },
                                [slot](kj::Exception&& e) {
                                  slot->give(error{ec::internal, std::string{e.getDescription().cStr()}});
                                }));
    });
    return answered->get(*host);
  }

  const std::shared_ptr<runtime> host; // of the thread that connected
  const client::settings settings;
  const client_config config;
  std::unique_ptr<network> owned_network;
  clock* const time;
  std::shared_ptr<io_loop> loop;
  std::shared_ptr<engine> core; // destroyed on the loop

  struct facts {
    std::string id;
  };
  facts known; // set by connect, then constant

private:
  home_process process_;
  std::thread::id loop_thread_;
  std::atomic<bool> closed_{false};
};

} // namespace pessoa::client

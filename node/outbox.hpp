// Batches on their way from a network loop to the partitions. Those that came at one moment for one partition go as one
// message: its actor wakes once for them, and commits them together. Those for different partitions share a round of
// the commit service.
//
// On its loop. The senders share it; when the last one releases it, the waiting batches are sent.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "schema/seams/io_loop.hpp"

#include <kj/async.h>

#include <map>
#include <memory>
#include <mutex>
#include <vector>

namespace pessoa::node {

class outbox {
public:
  explicit outbox(const actors::environment& env) : env_(env) {}
  ~outbox() { flush(); }

  // Batches for one partition arrive in the order of these calls.
  void send(const actors::leader_actor& to, std::shared_ptr<actors::produce_command> command);

private:
  struct train {
    actors::leader_actor to;
    std::shared_ptr<actors::produce_command> first;
    actors::produce_command* last;
    size_t length;
  };
  void flush();

  const actors::environment& env_;
  std::vector<train> trains_;
  bool due_ = false;
  kj::Promise<void> flushing_ = nullptr;
};

// One for each loop, as long as the loop has a reference to it. Any thread.
class outbox_by_loop {
public:
  explicit outbox_by_loop(const actors::environment& env) : env_(env) {}
  std::shared_ptr<outbox> on(io_loop& loop);

private:
  const actors::environment& env_;
  std::mutex mutex_;
  std::map<io_loop*, std::weak_ptr<outbox>> made_;
};

} // namespace pessoa::node

// Holds a connection's batches while their partition's log is about to open on this node, as right after the
// creation of a topic.
//
// The batches of one partition keep their order: while one is held, later ones queue behind it. Only on the
// connection's loop.
#pragma once

#include "api/front.hpp"

#include <kj/function.h>

#include <deque>
#include <map>

namespace pessoa::node {

class produce_queue {
public:
  using outcome = kj::Promise<result<protocol::produced>>;

  struct condition {
    partition_key partition;
    metadata_index at_least{-1}; // the sender has seen this index; a node below it may not know the topic yet
    instant deadline;            // from then on the batch is sent regardless, and gets the partition's error
  };

  explicit produce_queue(api::front& node) : node_(node) {}

  [[nodiscard]] bool must_wait(const condition& until) const;
  // Calls `send` when the wait is over, unless the returned promise was dropped.
  outcome hold(const condition& until, kj::Function<outcome()> send);

private:
  struct entry {
    condition until;
    kj::Function<outcome()> send;
    kj::Own<kj::PromiseFulfiller<outcome>> sent;
  };

  [[nodiscard]] bool is_opening(const condition& until, const actors::routing_snapshot& routes) const;
  kj::Promise<void> poll();

  api::front& node_;
  std::map<partition_key, std::deque<entry>> held_;
  kj::Promise<void> polling_ = nullptr; // runs while `held_` is not empty
};

} // namespace pessoa::node

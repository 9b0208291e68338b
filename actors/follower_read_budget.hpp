// Bounds the batches that all leaders of this node have read for one other node, and that the link has not sent yet.
// Without it, many partitions that catch up at once would overflow the link's queue, and the link would be reset.
//
// Reads take turns. One read always fits, whatever its size. Thread-safe.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <functional>
#include <memory>

namespace pessoa::actors {

class follower_read_budget {
public:
  struct share;
  // The bytes return to the budget when the last copy is dropped. It may outlive the budget.
  using ticket = std::shared_ptr<share>;
  static constexpr size_t default_bytes = 32U << 20; // half of the link's queue

  explicit follower_read_budget(size_t bytes_per_node = default_bytes);

  // Null if there is no room, or if other reads wait.
  [[nodiscard]] ticket try_take(node_id follower, size_t size);
  // For batches that a commit waits for: they pass the reads that wait, and may exceed the budget by half. Null beyond that.
  [[nodiscard]] ticket try_take_first(node_id follower, size_t size);
  // `admitted` runs once, on any thread and possibly within this call, unless the budget is closed. It must not block.
  void take(node_id follower, size_t size, std::function<void(ticket)> admitted);
  // Corrects the ticket to the size of `data`, and returns the same bytes, which keep it.
  [[nodiscard]] static bytes attach(const bytes& data, ticket room);
  // Drops the reads that wait, and all later ones that would: they hold handles of actors.
  void close();

private:
  struct accounts;
  std::shared_ptr<accounts> accounts_;
};

} // namespace pessoa::actors

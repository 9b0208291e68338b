// The state that all queues on a node share. Any thread.
#pragma once

#include "actors/responder.hpp"
#include "protocol/queue/queue_memory.hpp"
#include "schema/records/queue_messages.hpp"

#include <map>
#include <mutex>

namespace pessoa::actors {

class node_queues {
public:
  const protocol::queue_memory memory;

  // -- calls to other nodes ---
  // The call is open for as long as the caller keeps `reply`.
  uint64_t open_call(const responder_ptr<peer::queue_answer>& reply);
  // Null: the caller has given up, or has its answer.
  responder_ptr<peer::queue_answer> close_call(uint64_t id);

  // -- for the node's health ---
  // Empty: the queue can go on.
  void set_trouble(const std::string& queue, const std::string& trouble);
  // One line for each queue, of the first few.
  [[nodiscard]] std::vector<std::string> troubles() const;

private:
  mutable std::mutex mutex_;
  uint64_t last_call_ = 0;
  std::map<uint64_t, std::weak_ptr<responder<peer::queue_answer>>> calls_;
  size_t prune_at_ = 0; // this many calls
  std::map<std::string, std::string> troubles_;
};

} // namespace pessoa::actors

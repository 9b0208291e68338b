// Typed events of one node: what an operator needs to follow a failover. `Admin.events` serves them, and the
// simulator's story is made from them.
//
// Events are kept in memory and never influence a decision. Recording takes a lock and allocates, so it is for changes
// of state, not for records or requests.
#pragma once

#include "actors/responder.hpp"
#include "schema/ids.hpp"
#include "schema/records/metadata_records.hpp"

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::protocol {
class metadata_image;
}

namespace pessoa::actors {

struct environment;

enum class event_kind : uint8_t {
  // Observed by the node that records them.
  link_up,
  link_down,
  controller_elected,
  elected,
  first_ack, // of a leader epoch
  truncated,
  replica_failed,
  // Read from the metadata log. Several nodes may record the same one, with the same index.
  registered,
  fenced,
  unfenced,
  leaderless,
  out_of_sync,
  in_sync,
  moved_for_load,
};
std::string_view to_string(event_kind kind);
constexpr bool is_from_metadata(event_kind kind) { return kind >= event_kind::registered; }

struct node_event {
  event_kind kind = event_kind::link_up;
  node_id node{-1}; // that the event is about; of a link, its other end
  std::string topic = {};
  partition_id partition{-1};
  leader_epoch epoch = no_epoch; // of controller_elected, the Raft term
  int64_t records = 0;           // truncated
  std::string detail = {};
  // Set by event_log::append().
  uint64_t sequence = 0; // from 1, in this process
  timestamp time = no_timestamp;
  metadata_index index{-1}; // of the event's own record, or the newest that the node had applied
};
// "t1/0"
std::string partition_name(const node_event& event);
// One sentence: "node 1 leads t1/0, epoch 1".
std::string describe(const node_event& event, node_id recorded_by);

// The newest events of a node. Thread-safe.
class event_log {
public:
  static constexpr size_t capacity = 4096;

  void append(node_event event, timestamp now);
  // Later events carry this index.
  void set_index(metadata_index index) { index_.store(index, std::memory_order_relaxed); }

  // The sequence number of the newest event; 0 when there is none.
  [[nodiscard]] uint64_t last() const { return last_.load(std::memory_order_relaxed); }
  // The events after that sequence number which are still kept, oldest first.
  [[nodiscard]] std::vector<node_event> read(uint64_t after, size_t count_max = capacity) const;
  // Answers `reply` with last() as soon as that is above `after`. Dropping the responder cancels the wait.
  void notify(uint64_t after, const responder_ptr<uint64_t>& reply);

private:
  mutable std::mutex mutex_;
  std::deque<node_event> events_;
  std::vector<std::weak_ptr<responder<uint64_t>>> waiting_;
  std::atomic<uint64_t> last_{0};
  std::atomic<metadata_index> index_{metadata_index{-1}};
};

// -- recording; any thread. These do nothing in an environment without an event log ---

void record_event(const environment& env, node_event event);
void record_link(const environment& env, node_id peer, bool up, const std::string& reason);
// `elected` or `first_ack`. A partition's first epoch is no failover, and is left out.
void record_leadership(const environment& env, event_kind kind, const partition_key& key, leader_epoch epoch);
void record_truncation(const environment& env, const partition_key& key, offset to, offset log_end,
                       offset committed_end);
void record_replica_failure(const environment& env, const partition_key& key, const error& why);
// Call with each record before it is applied to `image`. Records from before this process registered are history, and
// only move the index.
void record_metadata(const environment& env, const protocol::metadata_image& image,
                     const metadata_record& record, metadata_index index);

} // namespace pessoa::actors

// The seams and services that every actor of a node gets. Owned by the node's wiring; outlives all actors.
// Nothing here is a singleton, so a test or the simulator can have several side by side.
#pragma once

#include "actors/direct_delivery.hpp"
#include "actors/follower_read_budget.hpp"
#include "actors/leader_offsets.hpp"
#include "actors/load_meters.hpp"
#include "actors/notices.hpp"
#include "actors/replica/damage_watch.hpp"
#include "actors/replica/upkeep_schedule.hpp"
#include "actors/transaction/transaction_watch.hpp"
#include "persistence/commit/commit_service.hpp"
#include "persistence/env/storage_env.hpp"
#include "persistence/log/partition_log.hpp"
#include "protocol/group/group_settings.hpp"
#include "protocol/partition/cold_read_pacer.hpp"
#include "protocol/partition/move_pacer.hpp"
#include "protocol/transaction/requests.hpp"
#include "schema/base/counters.hpp"
#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/log_sink.hpp"
#include "schema/seams/random.hpp"
#include "schema/seams/thread_pool.hpp"

#include <caf/fwd.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace pessoa::persistence {
class index_store;
class set_aside_store;
} // namespace pessoa::persistence

namespace pessoa::actors {

class erasure_watch;
class event_log;
class floor_survey;
class node_bucket;
class node_queues;
class peer_sender;
struct controller_command;
class routing_table;
struct routing_snapshot;

struct actor_counters : counter_list {
  counter records_in{*this, "pessoa_records_in_total", "Records appended."};
  counter batches_in{*this, "pessoa_batches_in_total", "Batches appended."};
  counter bytes_in{*this, "pessoa_bytes_in_total", "Bytes of batches appended, as received."};
  counter duplicates{*this, "pessoa_duplicate_batches_total",
                     "Duplicate batches, detected and not appended again."};
  counter bytes_out{*this, "pessoa_bytes_out_total", "Bytes of batches read for consumers."};
  counter fetches{*this, "pessoa_fetches_total", "Fetches that reached a partition."};
  counter fetches_redirected{*this, "pessoa_fetches_redirected_total",
                             "Fetches that a leader sent on to a replica in the client's rack."};
  counter follower_bytes_out{*this, "pessoa_follower_bytes_out_total",
                             "Of the bytes read for consumers, those that followers served."};
  counter fetches_paced{*this, "pessoa_fetches_paced_total",
                        "Fetches whose answer was delayed because of `--cold-read-share`."};
  counter produce_errors{*this, errors, errors_about, {{"api", "produce"}}};
  counter fetch_errors{*this, errors, errors_about, {{"api", "fetch"}}};
  counter leaderships{*this, "pessoa_partition_leaderships_total", "Leader epochs that began on this node."};
  counter replicas_open{*this, "pessoa_partition_replicas", "Replicas open on this node."};
  counter replicas_offline{*this, "pessoa_partition_replicas_offline", "Replicas whose log failed."};
  counter retention_bytes{*this, "pessoa_retention_bytes_total", "Bytes that retention and deletion freed."};
  counter compactions{*this, "pessoa_compactions_total", "Completed rounds of log compaction."};
  counter compaction_bytes{*this, "pessoa_compaction_bytes_total", "Bytes that log compaction freed."};
  counter verified_bytes{*this, "pessoa_verified_bytes_total",
                         "Bytes of logs that the scrub and 'cluster verify' have read."};
  counter damage_found{*this, "pessoa_damage_found_total",
                       "Damaged logs that the scrub and 'cluster verify' have found."};
  counter set_aside{*this, "pessoa_set_aside_total",
                    "Truncated tails and whole replicas that were set aside."};
  counter move_bytes_in{*this, "pessoa_move_bytes_in_total", "Bytes received for replicas that moves add."};
  counter move_bytes_out{*this, "pessoa_move_bytes_out_total", "Bytes sent to replicas that moves add."};
  counter commits_dropped{
      *this, "pessoa_group_commits_dropped_total",
      "Offsets that were not stored because their partition had moved to another member."};
  counter tables_rebuilt{*this, "pessoa_tables_rebuilt_total",
                         "Tables that were damaged or did not match their log, and were rebuilt from it."};
  counter transactions_committed{*this, "pessoa_transactions_committed_total",
                                 "Transactions that this node has decided to commit."};
  counter transactions_aborted{*this, "pessoa_transactions_aborted_total",
                               "Transactions that this node has decided to abort."};
  counter transactions_timed_out{*this, "pessoa_transactions_timed_out_total",
                                 "Of the aborted transactions, those that timed out."};
  counter transactions_lost{
      *this, "pessoa_transactions_lost_total",
      "Open transactions that were aborted because their coordinator did not know them."};
  counter queue_delivered{*this, queue_records, queue_records_about, {{"event", "delivered"}}};
  counter queue_accepted{*this, queue_records, queue_records_about, {{"event", "accepted"}}};
  counter queue_released{*this, queue_records, queue_records_about, {{"event", "released"}}};
  counter queue_returned{*this, queue_records, queue_records_about, {{"event", "returned"}}};
  counter queue_lost{*this, queue_records, queue_records_about, {{"event", "lost"}}};
  counter queue_dead{*this, queue_records, queue_records_about, {{"event", "dead"}}};
  counter queue_expired{*this, queue_records, queue_records_about, {{"event", "expired"}}};
  counter queue_deferred{*this, queue_records, queue_records_about, {{"event", "deferred"}}};
  counter queue_discarded{*this, queue_records, queue_records_about, {{"event", "discarded"}}};
  counter index_records{*this, "pessoa_index_records_total",
                        "Records that this node has read for its indexes."};
  counter indexes_rebuilt{*this, "pessoa_indexes_rebuilt_total",
                          "Indexes that were damaged or did not match their log, and were rebuilt from it."};
  counter index_lookups{*this, "pessoa_index_lookups_total",
                        "Keys that were looked up, and pages of histories."};
  counter index_timeouts{*this, "pessoa_index_timeouts_total",
                         "Requests that failed because an index was behind."};
  counter conditions_met{*this, conditions, conditions_about, {{"result", "met"}}};
  counter conditions_failed{*this, conditions, conditions_about, {{"result", "failed"}}};

private:
  static constexpr const char* queue_records = "pessoa_queue_records_total";
  static constexpr const char* queue_records_about = "Records of queues, by what happened to them.";
  static constexpr const char* conditions = "pessoa_conditional_appends_total";
  static constexpr const char* conditions_about = "Conditional appends, by whether their condition held.";
  static constexpr const char* errors = "pessoa_request_errors_total";
  static constexpr const char* errors_about = "Requests that a partition answered with an error.";
};

struct environment {
  const clock* time = nullptr;
  random_source* random = nullptr;
  thread_pool* reads = nullptr;                // fetches, queries, opening, upkeep
  thread_pool* index_pool = nullptr;           // apart, so that no read waits for an index
  persistence::index_store* indexes = nullptr; // these two are null in tests without one
  persistence::commit_service* commits = nullptr;
  persistence::storage_env* disk = nullptr;
  persistence::set_aside_store* set_aside = nullptr; // null in tests without a data directory
  log_sink* log = nullptr;
  routing_table* routes = nullptr;
  peer_sender* peers = nullptr; // the other nodes; null: there are none
  actor_counters* counters = nullptr;
  std::shared_ptr<event_log> events; // actors/events.hpp; null in tests that read none
  direct_delivery direct;            // to leaders and followers

  // The leader of the metadata log, as far as this node knows: the cluster's controller. -1: none. Written by the controller
  // actor, for metrics and health; the broker copies it into the routes.
  std::atomic<node_id> metadata_leader{node_id{-1}};
  // The newest record in this node's metadata log. With a slow disk it is applied much later than on other nodes.
  std::atomic<metadata_index> metadata_received{metadata_index{-1}};
  std::atomic<uint64_t> removed_nodes_bytes{0}; // persistence/removed_nodes.hpp

  node_id self{1};
  directory_id directory; // of this node: a voter is a node with its disk
  uint64_t process = 0;   // drawn at the start: this life, until its registration has given it an incarnation
  bool clean_stop = false; // the last stop was clean: logs need no scan
  // One log of the node at a time is compacted, this many bytes a second at most are read and written for it, and this many keys
  // remembered, in 48 MiB.
  std::atomic<bool> compacting{false};
  std::atomic<uint64_t> compactions_begun{0};
  std::shared_ptr<floor_survey> floors; // actors/compaction/floor_survey.hpp; null in tests without groups
  std::shared_ptr<erasure_watch>
      erasures; // actors/compaction/erasure_watch.hpp; null in tests without a node
  uint64_t compaction_bytes_per_second = 32u << 20;
  size_t compaction_keys_max = 1u << 20;
  uint64_t disk_reserve_bytes = 0;             // free space that compaction leaves alone
  uint64_t metadata_snapshot_bytes = 4u << 20; // of the metadata log that a start may have to read

  size_t opens_in_parallel = 8;   // logs being recovered at a time
  size_t roles_in_parallel = 256; // replicas that change their role at a time
  duration scrub_interval = std::chrono::hours{24};
  uint64_t scrub_bytes_per_second = 32u << 20;
  duration upkeep_interval = std::chrono::seconds{30};
  persistence::log_settings logs; // what the topics do not say
  size_t waiting_bytes_max =
      64u << 20; // of a partition: decided and not committed (protocol::leader_settings)
  uint64_t commit_overlap_bytes = 256u << 10; // that wait, from which a log gets a second commit in flight
  size_t parked_fetches_max = 10'000;         // likewise
  duration replica_lag_max = std::chrono::seconds{10}; // behind for longer, a follower leaves the in-sync set
  duration node_lost_after = std::chrono::minutes{10}; // down for longer, a node is replaced by others
  duration leader_return_delay = std::chrono::seconds{10}; // after a node's return from a failure
  duration round_trip{0};    // the longest between two sites; it lengthens the waits for other nodes
  bool balance = true;       // as the controller, this node balances the cluster
  bool balances_load = true; // and not only the counts
  protocol::load_settings load;
  // For protocol::enforcement_watch. The functions are for any thread.
  duration enforce_after = std::chrono::hours{25};
  std::function<duration()> quiet_for = [] { return duration{0}; };
  std::function<void(std::optional<duration>)> note_time_to_enforce = [](std::optional<duration>) {};
  load_meters meters;
  std::atomic<double> disk_full_in_seconds{-1}; // by the broker's forecast; -1: it foresees none
  protocol::move_budget moves_in, moves_out;    // the broker sets their rate
  protocol::cold_read_pacer cold_reads;
  follower_read_budget follower_reads;
  leader_offsets offsets_of_leaders;

  protocol::group_settings groups;
  protocol::transaction_settings transactions;
  mutable notice_board notices{log};
  transaction_watch open_transactions;
  mutable damage_watch damage;
  upkeep_schedule upkeeps;
  std::shared_ptr<node_queues> queues;         // actors/queue/node_queues.hpp; null in tests without queues
  std::shared_ptr<node_bucket> bucket;         // actors/archive/node_bucket.hpp; null without --bucket
  std::atomic<uint64_t> kafka_connections{0};  // so far: each has its number
  int64_t coordinator_log_records = 10'000;    // in a coordinator's partition, before it may be shortened
  uint64_t coordinator_log_bytes = 64U << 20U; // or this many bytes: the records of queues can be large

  // The data directory's partitions (persistence/data_directory.hpp); blocking, safe from several storage threads.
  std::function<result<std::string>(const partition_key&)> create_partition; // its path; ok when it is there
  std::function<result<void>(const partition_key&)> delete_partition;        // gone for every later start
  std::function<void()> measure_removed_nodes = [] {};                       // in the background
  std::function<void()> retry_deletions = [] {}; // frees, in the background, what a failed one has left
  std::function<result<std::vector<partition_key>>()> list_partitions;
  std::function<std::string(const partition_key&)> table_path; // never blocks
  // The data directory's small files; they return at once, and the work follows in the background.
  std::function<void(bool)> note_other_voters = [](bool) {};
  std::function<void(const routing_snapshot&)> note_security_mode = [](const routing_snapshot&) {};
  std::function<void()> end_metadata_recovery = [] {};
  std::function<void(bool)> keep_ballast = [](bool) {};
  // Any thread. A write was refused for lack of space.
  std::function<void()> disk_refused = [] {};
  // Any thread. Sends requests of leaders and the broker to the controller; null in tests without one.
  std::function<void(std::shared_ptr<controller_command>)> ask_controller;
  // This node was removed from the cluster, and must serve no more clients. Returns at once.
  std::function<void()> removed = [] {};
  // Hears of every actor that begins; for a simulator, which ends a node in the middle of its life. May be empty.
  std::function<void(const caf::actor_addr&)> born;
  // Something that cannot be: logs and ends the process, which restarts from disk.
  std::function<void(const std::string& what)> fatal;
  // The node must not go on, and a restart does not help: prints the error and ends the process. Null: `fatal` is used.
  std::function<void(const error& why)> halt;
};

} // namespace pessoa::actors

// A producer's two sides: append() on the callers' threads, which only touches memory, and the loop, which
// sends, repeats and calls back. Between them one queue with a lock per partition.
//
// Nothing here blocks. producer.cpp waits with wait_for_change().
#pragma once

#include "client/core/key_placement.hpp"
#include "client/core/partition_queue.hpp"
#include "client/core/partitioner.hpp"
#include "client/core/send_gate.hpp"
#include "client/rpc/engine.hpp"
#include "client/rpc/many_call.hpp"
#include "pessoa/producer.hpp"
#include "schema/records/transaction_records.hpp"

#include <kj/function.h>

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <shared_mutex>
#include <string>
#include <vector>

namespace pessoa::client {

class producer_engine final : public engine_part, public std::enable_shared_from_this<producer_engine> {
public:
  producer_engine(std::shared_ptr<engine> cluster, client_config config);

  // The records come from other topics, as for adapt_due_headers(). Before the first append().
  void pass_on_due_times() { passes_on_due_times_ = true; }

  // -- any thread ---
  // Errors of producer::try_send. `overloaded` means: try again after a change.
  result<void> append(std::string_view topic, const record_ref& record, delivery_callback&& done);
  // Marks what is there as due; pairs of (partition, number of records accepted by now) to wait for.
  struct mark;
  std::vector<mark> flush();
  // Whether each record has its answer. Removes answered marks from the list and stops at the first without
  // an answer, so waiting costs the same for any number of partitions.
  [[nodiscard]] static bool all_told(std::vector<mark>& marks);
  [[nodiscard]] static uint64_t missing(const std::vector<mark>& marks); // records without an answer
  // The first error of a record without a callback since the last call.
  std::optional<error> take_first_error();
  // The open transaction, if there is one, lacks a record and cannot commit. The first reason counts.
  void fail_transaction(const error& why);
  [[nodiscard]] std::optional<error> transaction_failure();

  [[nodiscard]] uint64_t changes() const { return changes_.load(); }
  // Returns when changes() is above `seen`, at the latest after `limit`.
  void wait_for_change(uint64_t seen, duration limit);

  [[nodiscard]] producer::statistics stats() const;
  [[nodiscard]] const client_config& config() const { return config_; }

  // -- the loop ---
  void start(std::function<void(result<void>)> done); // gets a producer id
  void look_again() override;
  void end(const error& why) override;
  [[nodiscard]] bool has_open_transaction(const topic_partition& at, instant since) override;
  [[nodiscard]] std::optional<std::string> check_invariants() override;

  // -- the loop, for transaction_engine: a transactional producer takes records only between the first two ---
  void open_transaction(const producer_identity& as);
  // Resolves when every record is answered, or the transaction has failed.
  kj::Promise<void> flush_transaction();
  // Answers the remaining records with `why`.
  void close_transaction(const error& why);
  [[nodiscard]] bool transaction_has_batches() const { return transaction_has_batches_; }

private:
  struct topic_sink;
  struct partition_sink {
    partition_sink(std::string name, const queue_settings& settings, int32_t i, uint64_t n)
        : queue(std::move(name), settings), index(i), number(n) {}
    std::mutex mutex;
    partition_queue queue; // under mutex
    uint64_t accepted = 0; // under mutex
    bool gone = false;     // under mutex: its topic was deleted
    // Under mutex. Busy: the sink waits at its gate, so a new batch need not wake the loop.
    partition_queue::way way = partition_queue::way::free;
    std::atomic<uint64_t> told{0};
    std::atomic<bool> dirty{false};
    const int32_t index;
    const uint64_t number; // in the order of their making
    std::weak_ptr<topic_sink> topic;
    // -- of the loop ---
    std::optional<instant> wakeup;
    std::optional<instant> held_until; // by its gate
    std::set<int64_t> ids;             // producer ids used here
    bool wants_id = false;
  };
  // Under the mutex of its topic.
  struct table_keys {
    key_placement placement;
    bool is_sampling = false;
    std::string trouble = {};          // of the last round, as the end of a message
    std::optional<error> refusal = {}; // of the last round; the next record gets it
  };
  struct topic_sink : std::enable_shared_from_this<topic_sink> {
    explicit topic_sink(size_t sticky_bytes) : sticky(sticky_bytes) {}
    std::string name;
    known_topic known; // of the loop
    std::atomic<size_t> message_bytes_max{0};
    std::atomic<int64_t> due_horizon_ms{-1};
    std::mutex mutex;
    partitioner sticky;                                      // under mutex
    std::vector<partition_info> infos;                       // under mutex
    std::vector<std::shared_ptr<partition_sink>> partitions; // under mutex
    std::shared_ptr<table_keys> table;                       // under mutex; null: the partitioner is known
  };
  using sink_ptr = std::shared_ptr<partition_sink>;

public:
  struct mark {
    sink_ptr at;
    uint64_t accepted;
  };

private:
  result<std::shared_ptr<topic_sink>> find(std::string_view topic);
  result<sink_ptr> choose(topic_sink& topic, const record_ref& record, size_t bytes);
  // -- keys (producer_engine_keys.cpp). The first two require the topic's mutex ---
  result<int32_t> place_key(topic_sink& topic, byte_view key);
  void update_placement(topic_sink& topic) const;
  void sample(const std::shared_ptr<topic_sink>& topic, const std::shared_ptr<table_keys>& table);

  void wake(const sink_ptr& sink);
  void changed();

  void drain_dirty();
  void pump(const sink_ptr& sink);
  void wait_at_gate(const sink_ptr& sink, send_gate<sink_ptr>& gate, instant until);
  void answered(const std::shared_ptr<link>& at, uint64_t number, const sink_ptr& sink);
  void carry_out(const sink_ptr& sink, partition_queue::actions&& actions, const std::shared_ptr<link>& at);
  void call_back(const sink_ptr& sink, partition_queue::finished& end);
  // -- requests (producer_engine_requests.cpp) ---
  struct outgoing_batch {
    sink_ptr sink;
    partition_queue::send what;
    topic_id topic;
    int32_t epoch;
    uint64_t number = 0; // at its gate
  };
  // Batches that become ready during `work` share requests.
  void together(kj::FunctionParam<void()> work);
  void send(const sink_ptr& sink, const partition_queue::send& what, const std::shared_ptr<link>& at);
  void send_to(const std::shared_ptr<link>& at, std::span<const outgoing_batch> batches);
  void send_one(const std::shared_ptr<link>& at, const outgoing_batch& batch);
  void send_many(const std::shared_ptr<link>& at, std::span<const outgoing_batch> batches);
  void write_request(const outgoing_batch& batch, bool copies, wire::ProduceRequest::Builder out) const;
  void take_outcome(const std::shared_ptr<link>& at, const outgoing_batch& batch,
                    const result<stored>& outcome);

  static int32_t epoch_of(const topic_sink& topic,
                          const partition_sink& sink); // of the leader, as it is known
  void give_identity(const sink_ptr& sink);
  void join_transaction(const sink_ptr& sink);
  [[nodiscard]] error outside_transaction();
  void check_flushed();
  void ask_identity(std::function<void(result<int64_t>)> done);
  void schedule(const sink_ptr& sink);
  void ring();
  void take_metadata();
  std::shared_ptr<topic_sink> make_topic(const known_topic& known);
  void update_topic(topic_sink& topic, const known_topic& known);
  void end_topic(const std::shared_ptr<topic_sink>& topic, const error& why);
  [[nodiscard]] std::vector<sink_ptr> all_sinks();

  std::shared_ptr<engine> cluster_;
  client_config config_;
  bool passes_on_due_times_ = false;
  queue_settings queue_settings_;
  random_source& random_;
  std::mutex random_mutex_; // the source may not be thread-safe

  std::atomic<bool> closed_{false};
  std::atomic<size_t> buffered_{0};
  std::atomic<uint64_t> changes_{0};
  std::mutex wait_mutex_;
  std::condition_variable wait_;
  std::atomic<int> waiters_{0};

  std::shared_mutex topics_mutex_;
  std::map<std::string, std::shared_ptr<topic_sink>, std::less<>> topics_;
  std::map<std::string, bool, std::less<>>
      requested_; // metadata not there yet; true: the loop has asked for it
  std::map<std::string, error, std::less<>>
      refused_; // the reason, reported once; then the metadata is fetched again

  std::mutex dirty_mutex_;
  std::vector<sink_ptr> dirty_;
  bool drain_posted_ = false; // under dirty_mutex_

  std::mutex error_mutex_;
  std::optional<error> first_error_;
  std::optional<error> transaction_failure_; // under error_mutex_
  std::atomic<bool> accepting_;              // records

  std::atomic<uint64_t> records_sent_{0}, records_stored_{0}, records_failed_{0};
  std::atomic<uint64_t> batches_sent_{0}, batches_repeated_{0}, bytes_sent_{0};

  // -- of the loop ---
  std::optional<int64_t> id_;
  std::optional<producer_identity> transaction_;
  instant transaction_began_{};
  bool transaction_has_batches_ = false;
  std::vector<mark> unflushed_;
  kj::Own<kj::PromiseFulfiller<void>> flushed_;
  std::map<std::shared_ptr<link>, send_gate<sink_ptr>> gates_; // while a request is on its way
  by_link<outgoing_batch> outgoing_;                           // within together()
  bool collecting_ = false;
  // Never in the order of addresses: a run must be replayable.
  std::map<std::pair<instant, uint64_t>, sink_ptr> wakeups_; // by moment and sink's number
  uint64_t sinks_ = 0;                                       // made so far
  alarm alarm_;
};

} // namespace pessoa::client

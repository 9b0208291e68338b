// The interfaces of sources and sinks. docs/connect.md
//
// All calls of one connector come on one thread. They may block, and must time out by themselves. After an error or an exception
// the task is opened again, with growing pauses, for ever.
#pragma once

#include "pessoa/admin.hpp"

#include <functional>

namespace pessoa::connect {

using client::error;
using client::result;

// A failure that needs a person, such as a missing table or right.
error blocked(std::string message, std::string remedy);
// A failure that may pass by itself.
error unavailable(std::string message);

using notes = std::vector<std::string>; // sentences for people

using positions = std::map<std::string, std::string>;
using position_changes = std::map<std::string, std::optional<std::string>>; // none: forget the key

struct sink_partition;

// What the cluster has of a connector that is being checked.
struct check_context {
  std::optional<positions> committed;     // of a source, from all tasks; none if the cluster could not tell
  std::vector<sink_partition> partitions; // of those topics of a sink that exist
};

struct check_report {
  std::vector<error> problems;
  connect::notes notes;
  std::vector<std::string> statements; // of SQL, without a semicolon: in this order they mend problems
  // -- of a source ---
  std::vector<std::string> topics; // that it would write; empty if it cannot tell
  connect::positions positions;    // that it would store for its sinks
};

class connector {
public:
  virtual ~connector() = default;
  [[nodiscard]] virtual std::string guarantee() const = 0;
  // For `check`: tests connections and rights, and changes nothing.
  virtual result<notes> check() { return notes{}; }
  // The same, with every problem instead of the first. The default reports what check() returns.
  virtual check_report check_all(const check_context& context);
  // For `reset`: removes what the connector keeps outside the cluster.
  virtual result<notes> reset() { return notes{}; }
};

// -- sources ---

struct source_task {
  int32_t number = 0;
  int32_t count = 1;
  bool ends_when_caught_up = false; // -e
};

struct source_record {
  std::string topic;
  client::record record;
  int64_t place = -1;       // within the batch's origin
  std::string refusal = {}; // not empty: a bad record, and the reason
  bool only_marks = false;  // it is not written, but its key survives a sweep
  bool is_compared = false; // with the index of its topic: see index_step
  bool is_replayed =
      false; // its partition is the one that it had: in a topic with more of them, its key decides
};

// Mark and sweep finds the keys that a topic has and the source no longer has. A task sweeps one topic at a time.
struct sweep_step {
  enum class action : uint8_t {
    mark,   // from this batch on, the keys of the topic's records are marked; it ends an earlier sweep
    count,  // after this batch, unmarked keys are counted
    remove, // after this batch, unmarked keys get tombstones
  };
  action does = action::mark;
  std::string topic;
  std::vector<client::header> headers =
      {}; // of the tombstones; records that lack the first one are left alone
};

// An index of a topic's rows tells which records of a new snapshot the topic has already. Those with an equal value are
// not written, and those with another get the header `again` or `maybe-again`. A task has one index at a time.
struct index_step {
  std::string topic; // is read after this batch; empty: the index is dropped
  bool writes_equal_rows = false;
  bool lacks_history = false; // readers may have had rows under keys that the topic lacks
  bool lacks_changes =
      false; // a row may differ by an update that the topic lacks, and not only by a migration
};

struct source_batch {
  std::vector<source_record> records;
  position_changes positions; // behind the records; both are committed together
  bool caught_up = false;
  std::string origin;                    // for messages, in front of a record's place: "/var/log/a.log, byte"
  std::vector<client::new_topic> topics; // how to create topics of these records, if they are missing
  std::map<std::string, int64_t> gauges; // for status and metrics: {"lag_bytes", 12}
  notes warnings;
  size_t bytes = 0; // of memory
  std::optional<sweep_step> sweep = {};
  std::optional<index_step> index = {};
  std::map<std::string, std::string> unsplittable =
      {}; // those of `topics` that must have one partition, and why
  // Of a source that takes snapshots: after this batch its topics have only a part of a transaction or of a snapshot. Queries
  // go on seeing the state before it.
  bool is_partial = false;

  void add(source_record added);
};

// One object for each opening of a task.
class source : public connector {
public:
  [[nodiscard]] virtual int32_t tasks() const { return 1; }
  // Former owners of the task can commit nothing any more.
  virtual result<void> open(const source_task& task, const positions& committed) = 0;
  // Returns when it has about `bytes`, or has caught up, or after about `wait`.
  virtual result<source_batch> read(size_t bytes, std::chrono::milliseconds wait) = 0;
  // These positions and their records are stored. Later batches may have been read already.
  virtual void committed(const position_changes& /*stored*/) {}
  // The sweep has ended. Its tombstones are committed no later than the next batch.
  virtual void swept(uint64_t /*unmarked_keys*/) {}
  // The index is complete, so records can be compared.
  virtual void indexed() {}

  // For `snapshot`: whether the source takes requests, and the request for these tables, or for all. The first task is
  // opened again, and finds it among its positions under a key that begins with request_prefix, which it then forgets.
  [[nodiscard]] virtual bool takes_snapshots() const { return false; }
  virtual result<std::string> snapshot_request(const std::vector<std::string>& tables);
};

inline constexpr std::string_view request_prefix = "request/";
// The key of the worker's own request, followed by the name of a topic that was deleted and created again.
inline constexpr std::string_view refill_prefix = "request/topic/";
// Begins the key of a request with --all-rows.
inline constexpr std::string_view all_rows_prefix = "request/all-rows/";

// -- sinks ---

struct sink_partition {
  client::topic_info topic;
  int32_t index = 0;
  int64_t group_offset = 0; // committed before the first write, so that rival workers agree on it

  // The id of the topic that first had the record at this offset: after a restore, a former one. It is the same for a
  // whole batch. With the partition and the offset it names a record for good.
  [[nodiscard]] const std::string& topic_id_at(int64_t offset) const;
};

// For a sink that stores offsets by topic id, and has none for the present one: the offset under a former id, if the topic was
// restored. `stored` has all offsets of the destination for this topic's name and this partition, by id. The error is `blocked`
// if the destination has records that the restore lacks; `remedy` gets the id and the highest offset that would fit.
result<std::optional<int64_t>>
find_former_offset(const sink_partition& partition, const std::map<std::string, int64_t>& stored,
                   const std::function<std::string(const std::string& topic_id, int64_t offset)>& remedy);

// The offsets [from, next) of a partition. `from` is the previous batch's `next`; there may be no records.
struct sink_batch {
  const sink_partition& of;
  int64_t from = 0, next = 0;
  std::vector<client::received> records;
};

struct rejection {
  std::optional<size_t> index; // in the batch; none: the runtime finds the record by halving the batch
  std::string reason;
};
using rejections = std::vector<rejection>;

// A batch is written when it has so many bytes, or is so old.
struct batch_limits {
  size_t bytes = 1 << 20;
  std::chrono::milliseconds wait{};
};

// The committed positions of the source connector of this name; empty if it has not run. It blocks.
using position_reader = std::function<result<positions>(const std::string& connector)>;

struct sink_events {
  notes warnings;
  std::map<std::string, int64_t> counts; // added to metrics: {"conflicts", 2}
};

// One object for all partitions of a worker; it reconnects by itself.
class sink : public connector {
public:
  [[nodiscard]] virtual batch_limits limits() const { return {}; }
  // Before any check or opening, for a sink that depends on what a source has stored.
  virtual void use_positions(const position_reader& /*read*/) {}
  // Before the partition's first write, and after each failure. An offset that it has stored wins over the group's.
  virtual result<std::optional<int64_t>> open(const sink_partition& /*partition*/) {
    return std::optional<int64_t>{};
  }
  // Without rejections the batch must be durable. Otherwise it comes again, without the bad records.
  // A paused worker may write after its successor has: only the destination can refuse that.
  virtual result<rejections> write(const sink_batch& batch) = 0;
  // After each opening and write: what has happened since the last call.
  virtual sink_events take_events() { return {}; }
  // For a sink that applies tombstones: how a person empties its copy, such as "delete all rows of table t". Such a sink is
  // blocked when compaction has removed tombstones that it has not read. With an empty text, the worker only warns.
  virtual result<std::string> how_to_empty(const sink_partition& /*partition*/) { return std::string{}; }
};

} // namespace pessoa::connect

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

class connector {
public:
  virtual ~connector() = default;
  [[nodiscard]] virtual std::string guarantee() const = 0;
  // For `check`: tests connections and rights, and changes nothing.
  virtual result<notes> check() { return notes{}; }
  // For `reset`: removes what the connector keeps outside the cluster.
  virtual result<notes> reset() { return notes{}; }
};

// -- sources ---

using positions = std::map<std::string, std::string>;
using position_changes = std::map<std::string, std::optional<std::string>>; // none: forget the key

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
};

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
// restored. The error is `blocked` if the destination has records that the restore lacks; `remedy` gets the id and the highest
// offset that would fit.
result<std::optional<int64_t>> find_former_offset(
    const sink_partition& partition,
    const std::function<result<std::optional<int64_t>>(const std::string& topic_id)>& stored_for,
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

// One object for all partitions of a worker; it reconnects by itself.
class sink : public connector {
public:
  [[nodiscard]] virtual batch_limits limits() const { return {}; }
  // Before the partition's first write, and after each failure. An offset that it has stored wins over the group's.
  virtual result<std::optional<int64_t>> open(const sink_partition& /*partition*/) {
    return std::optional<int64_t>{};
  }
  // Without rejections the batch must be durable. Otherwise it comes again, without the bad records.
  // A paused worker may write after its successor has: only the destination can refuse that.
  virtual result<rejections> write(const sink_batch& batch) = 0;
};

} // namespace pessoa::connect

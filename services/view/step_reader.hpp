// Reads a view's inputs in steps: each owned table up to a cut of its owner, and any other topic up to its last stable offset.
//
// Compaction stays below both. So records that it has removed were replaced below any end that is found afterwards, and a step
// that meets their gap goes on to such an end. docs/internals/protocols/cuts.md
#pragma once

#include "client/worker/cuts.hpp"
#include "client/worker/topic_access.hpp"

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::view {

using client::result;
using client::routine;

// The error for inputs that no longer continue what was read. Another reader must begin anew.
client::error outdated(const std::string& why);
bool is_outdated(const client::error& why);

class step_reader {
public:
  // False: it cannot take the record yet.
  using visitor = std::function<bool(size_t input, const client::received&)>;

  // `inputs` are distinct, and as they were at the planning.
  step_reader(client::cluster_access& cluster, std::vector<client::topic_info> inputs, visitor visit);

  // Where it is, for a later reader of the same inputs. Requires: a step has ended.
  [[nodiscard]] std::string save() const;
  // The first step then goes on from there, or finds that it is outdated().
  void resume(std::string saved) { saved_ = std::move(saved); }

  // Its ends are no older than the call. After an error it can be called again, unless that is outdated().
  routine<void> read_step();
  // Whether records have come since the last step. Error: outdated().
  result<bool> has_news();
  // Leaves the budget for fetching to other readers, until the next call.
  void pause();
  // Error: outdated(), if a topic has changed, or has lost its first records.
  routine<void> check_inputs();

  // Why the present step cannot end; empty if it can.
  [[nodiscard]] const std::string& awaited() const { return awaited_; }
  [[nodiscard]] uint64_t records_read() const { return records_read_; }
  // Of each partition, in a fixed order: the records below it have been passed on.
  [[nodiscard]] std::vector<client::group_position> positions() const;
  // In offsets.
  [[nodiscard]] int64_t lag() const;

private:
  struct partition {
    partition(client::cluster_access& cluster, size_t of, const client::known_topic& topic, int32_t index,
              const client::reader_position& from)
        : input(of), id(topic.id), reader(cluster, {topic.info.name, index}, topic.id, from) {}

    // The records below it have been passed on.
    [[nodiscard]] int64_t position() const { return holds_records() ? held[next].offset : fetched_end; }
    [[nodiscard]] bool holds_records() const { return next < held.size(); }

    size_t input;
    topic_id id;
    client::partition_reader reader;
    client::records held = {};
    size_t next = 0;
    int64_t log_start = 0, fetched_end = 0, passed_end = 0, step_end = 0;
    uint32_t last_checksum = 0; // of the record before `passed_end`
  };

  routine<void> open();
  void add_partition(size_t input, const client::known_topic& topic, int32_t index, int64_t start,
                     std::string_view& saved);
  routine<bool> find_ends();
  routine<void> read_to_ends();
  result<bool> advance(partition& at);
  result<bool> fetch(partition& at);

  client::cluster_access& cluster_;
  std::vector<client::topic_info> inputs_;
  visitor visit_;
  std::list<partition> partitions_;
  bool has_met_gap_ = false; // since the ends were found
  uint64_t records_read_ = 0;
  std::string awaited_, saved_;
};

} // namespace pessoa::view

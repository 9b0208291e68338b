// The state of a sink's task from its opening to its next failure. Only the files of sink_runner include this.
#pragma once

#include "schema/row_headers.hpp"
#include "services/connect/runtime/input_transform.hpp"
#include "services/connect/runtime/sink_runner.hpp"

#include <algorithm>

namespace pessoa::connect {

inline constexpr std::chrono::minutes offset_renewal_interval{10};
inline constexpr std::string_view batch_end_label = " batch=";

// A call of the sink that also takes its events, whatever the outcome.
template <class Call>
auto with_events(std::shared_ptr<sink> to, std::shared_ptr<sink_events> events, Call call) {
  return [to = std::move(to), events = std::move(events), call = std::move(call)] {
    auto outcome = without_exceptions([&] { return call(*to); });
    *events = to->take_events();
    return outcome;
  };
}

// Records of a batch that the destination has dropped on purpose.
inline uint64_t take_filtered(sink_events& events, size_t offered) {
  const auto entry = events.counts.extract("records_filtered");
  return entry ? std::min<uint64_t>(static_cast<uint64_t>(std::max<int64_t>(entry.mapped(), 0)), offered) : 0;
}

template <class Record>
size_t payload_of(const Record& record) {
  return (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

inline bool is_repeated_row(const client::received& record) {
  return !captured_row::repeat_header_of(record).empty();
}

// The records of one flush. While a call is under way, only the connector's thread touches it.
struct sink_runner::buffer {
  enum class fate : uint8_t { write, filtered, bad, set_aside };
  struct entry {
    const client::received* record;
    fate is = fate::write;
    const key_and_value* changed = nullptr; // of a bad one: the tombstone that is written in its place

    [[nodiscard]] bool is_offered() const { return is == fate::write || changed != nullptr; }
  };
  std::deque<client::records> slices;
  std::vector<entry> entries;
  std::deque<key_and_value> changed;
  std::map<size_t, std::string> reasons; // of bad entries
  size_t ready = 0;                      // the entries before it are transformed
  bool has_skipped_repeats = false;

  void refuse(size_t index, const std::string& reason) {
    entries[index] = {entries[index].record, fate::bad};
    reasons[index] = reason;
  }

  // A few bytes can decode to megabytes, so it stops when the records have grown that much. Requires: the ready ones are stored.
  result<void> transform(const definition& of, bool appends, size_t growth_max);

  [[nodiscard]] record_writers writers_at(const std::vector<size_t>& indexes) const {
    record_writers out;
    for (const auto index : indexes)
      out.push_back(entries[index].changed != nullptr ? entries[index].changed->written_as : nullptr);
    return out;
  }

  [[nodiscard]] std::vector<client::received> records_at(const std::vector<size_t>& indexes) const {
    std::vector<client::received> out;
    out.reserve(indexes.size());
    for (const auto index : indexes) {
      auto& added = out.emplace_back(*entries[index].record);
      if (const auto* output = entries[index].changed) replace_payload(added, *output);
    }
    return out;
  }
};

// Everything that a failure drops.
struct sink_runner::session {
  session(std::shared_ptr<sink_share> of, const task* by) : share(std::move(of)), owner(by) {}
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  ~session() {
    clear();
    if (staging) staging->leave({partition->topic.name, partition->index});
  }

  [[nodiscard]] client::reader_position position() const {
    return {partition->topic.id, from, epoch, deletions};
  }

  // A batch that may have been sent is not gathered to its end yet.
  [[nodiscard]] bool lacks_batch() const { return next < batch_end && !at_end; }
  [[nodiscard]] bool holds_records() const { return first_held < fetched.size(); }
  [[nodiscard]] int64_t fetched_position() const {
    return std::max(next, holds_records() ? fetched[first_held].offset : fetched_end);
  }

  void clear() {
    share->gathering.erase(owner);
    share->buffered_bytes -= std::exchange(bytes, 0);
    payload_bytes = 0;
    since.reset();
    gathered = std::make_shared<buffer>();
  }

  std::shared_ptr<sink_share> share;
  const task* owner;
  topic_id topic;
  std::shared_ptr<const sink_partition> partition;
  std::optional<client::partition_reader> reader;
  int32_t epoch = -1;       // committed with the offsets: the destination has no record of a later leader
  int64_t mirrored_end = 0; // the records below it came before any promotion
  client::deletion_watch deletions = client::deletion_watch::resume(std::nullopt); // as it is committed
  std::optional<client::missed_deletions> missed;
  bool accepts_deletions = false; // those that it has missed before it was opened
  std::string mark_key;           // in the state topic
  bool has_foreign_offset =
      false; // the group's offset lacks the mark, so it does not tell what the sink has read
  bool at_end = false;
  int64_t last_end = 0;            // with -e
  std::optional<bool> keeps_table; // none: the sink has not been asked yet
  std::optional<client::key_mark> checked_keys;
  int64_t from = 0, next = 0; // the offsets that are gathered
  std::shared_ptr<buffer> gathered = std::make_shared<buffer>();
  int64_t batch_end = 0; // of the last batch for a repeating_sink; it is committed before that is sent
  input_form form;
  size_t bytes = 0, payload_bytes = 0;
  std::optional<instant> since;
  bool has_looked_for_cuts = false;
  // -- the last slice; records beyond a step's cut are held ---
  client::records fetched;
  size_t first_held = 0;
  int64_t fetched_end = 0;
  instant moved_at{}; // when it was fetched, or some of its records were gathered
  // -- of a staged sink, or of steps ---
  std::shared_ptr<connect::staging> staging;
  uint64_t generation = 0;
  int64_t group_offset = -1; // as last committed
  instant renew_offset_at{}; // offsets of a topic that the group does not subscribe to expire
  int64_t awaited_end = 0;   // the task is behind if it does not reach this offset in time
};

} // namespace pessoa::connect

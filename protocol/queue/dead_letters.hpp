// The dead letters of one partition: each dying record gets exactly one (docs/internals/protocols/queues.md). Pure.
//
// The offsets of a batch are stored as an intent before it is appended, with its producer id and sequence. A successor
// repeats the intent with as many letters, so the target's leader recognises a duplicate.
#pragma once

#include "protocol/queue/batch_cache.hpp"
#include "protocol/queue/open_records.hpp"

namespace pessoa::protocol {

struct letter_origin {
  std::string group, topic;
  partition_id partition{0};
  offset log_start{0};
  timestamp now = no_timestamp;
  int64_t series = 0;
  bool has_reasons = true; // the workers'
};

class dead_letters {
public:
  explicit dead_letters(dead_letter_state stored) : state_(std::move(stored)) {}

  [[nodiscard]] const dead_letter_state& state() const { return state_; }
  [[nodiscard]] bool has_intent() const { return !state_.intent.empty(); }
  [[nodiscard]] bool has_producer() const { return state_.producer != no_producer; }
  [[nodiscard]] bool has_batch() const { return !batch_.empty(); }
  // The version of the progress that must be committed before the batch is appended.
  [[nodiscard]] uint64_t required_version() const { return required_version_; }

  // Each topic gets a producer of its own. An intent for the old target is dropped.
  void set_target(const topic_id& target, metadata_index known_at, open_records& records);
  // no_producer: the target has refused the sequence, so a new one is needed.
  void set_producer(producer_id producer, open_records& records);
  // Makes the letters of the intent, or of a new one. Returns the offset that it needs read before it can go on.
  // Requires: a dying record. Errors: those of batch_reader.
  result<std::optional<offset>> prepare(open_records& records, batch_cache& cache, bool copies,
                                        const letter_origin& origin, memory_account& memory);
  // Requires: has_batch() and has_producer().
  [[nodiscard]] bytes batch() const;
  // The batch is committed.
  void written(open_records& records);
  // Frees its memory. prepare() makes it again from the intent.
  void drop_batch();
  // The log has lost its records from this offset on.
  void cut(offset end, open_records& records);

private:
  result<void> add_letters(cached_range& range, std::span<const open_record* const> dying,
                           const open_records& records, const letter_origin& origin);
  void add_letter(const open_record& record, record_view letter, const open_records& records,
                  const letter_origin& origin);
  [[nodiscard]] bool is_full() const;
  void changed(open_records& records);

  dead_letter_state state_;
  uint64_t required_version_ = 0;
  batch_builder builder_;
  std::vector<offset> added_; // to the builder
  std::vector<uint8_t> batch_;
  std::shared_ptr<void> charge_;
};

} // namespace pessoa::protocol

// Decides which records stay in a log that keeps the last record of every key (cleanup.policy=compact).
//
// A *round* reads the records written since the last one and notes the newest offset of each key. Then it
// goes over the log from its start, batch by batch. These records stay:
//
// - the newest record of a key, at its offset, and every record without a key;
// - a tombstone for delete.retention.ms after the first round that saw it, so that readers hear of the
//   deletion, and until every replica has compacted past it: a replica that copied the deleted value from one
//   leader could miss the tombstone at the next;
// - a tombstone that a group or a queue has not passed, and all from a queue's oldest unfinished job on;
// - the place of a batch that its producer may repeat, so that the repetition is known (failures T16);
// - a marker, like a tombstone, and a producer's newest one until its number expires.
//
// Aborted records replace nothing and go. So do records below the log start.
// Batches that stay lose their transactional bit, so they need no marker.
//
// Pure. docs/internals/protocols/compaction.md
#pragma once

#include "protocol/partition/key_offsets.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/records/producer_table.hpp"
#include "schema/records/purge_marks.hpp"
#include "schema/records/reader_floors.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::protocol {

// Whether a round is due: enough of the closed segments is new (min.cleanable.dirty.ratio), or some of it,
// written at `oldest`, has waited for its share of max.compaction.lag.ms.
[[nodiscard]] bool compaction_due(uint64_t clean_bytes, uint64_t dirty_bytes, timestamp oldest,
                                  const topic_config& config, timestamp now);

inline constexpr offset no_floor{INT64_MAX};

// A round ends at or below it.
[[nodiscard]] offset jobs_floor(const reader_floors& floors);
// The reader from whose floor on tombstones stay, if there is one. To a queue a tombstone is a job.
[[nodiscard]] std::optional<reader_floor> tombstone_holder(const reader_floors& floors,
                                                           const topic_config& config);

// Tombstones that are old enough to go, but that a reader has not passed.
struct unread_tombstones {
  offset first{0}, last{0};
  timestamp first_horizon = no_timestamp; // that of `first`
  timestamp found = no_timestamp;         // by the round
};

// The tombstones that a round has kept. They make another round due, also when nothing is written any more.
struct kept_tombstones {
  std::optional<timestamp> first_horizon; // the earliest of those that are too young
  std::optional<offset> first_expired;    // the lowest of those that wait for another replica
  std::optional<unread_tombstones> unread = {};
  offset end = no_floor; // none lies at or above it

  // For a compacted log whose last round is unknown: any tombstone in it was first seen by `now`.
  static kept_tombstones unknown(timestamp now, const topic_config& config);
  // Whether a round should remove some now. A round rewrites the whole log, so it does not follow each step of a slow reader.
  [[nodiscard]] bool removable(timestamp now, offset cleaned_by_all, offset read_by_all = no_floor) const;
};

// The readers that have kept records from compaction for more than a week. `old_end`: the closed segments below it are older than
// that, and not compacted yet.
inline constexpr int64_t long_hold_ms = 7LL * 24 * 3600 * 1000;
[[nodiscard]] std::vector<reader_floor> long_holders(const reader_floors& floors, const kept_tombstones& kept,
                                                     offset old_end, const topic_config& config,
                                                     timestamp now);

struct compaction_settings {
  size_t keys_max = 1u << 20; // that a round remembers: 48 MiB at most. Later records wait for the next round
  int64_t delete_retention_ms = 0;
  offset cleaned_by_all{0};      // every replica has compacted what lies below
  offset read_by_all = no_floor; // the floor of tombstone_holder()
  offset local_start{0};         // the records below it are deleted, but may still be in the first segment
};

class compaction_round {
public:
  // `producers`: what the log remembers of them.
  compaction_round(offset begin, offset end, timestamp now, compaction_settings settings,
                   producer_table producers, key_offsets::secret secret);

  // -- first: all batches from reads_from() on, in order, until everything is known ---
  // Before the batches that they overlap.
  void add_aborted(std::span<const aborted_range> ranges) { aborted_.add(ranges); }
  // Errors: those of batch_reader.
  result<void> read(byte_view batch);
  [[nodiscard]] offset reads_from() const { return known_end_; }
  [[nodiscard]] bool knows_all() const { return known_end_ >= end_ || newest_.full() || crowded_; }

  // -- then: every batch from the start of the log to end(), in order ---
  // Requires: knows_all(). Errors: those of filter_batch.
  [[nodiscard]] result<batch_rest> clean(const batch_header& header, byte_view batch);
  // Of the tombstones and markers that clean() has removed for their age.
  [[nodiscard]] const purge_marks& purged() const { return purged_; }
  [[nodiscard]] const kept_tombstones& tombstones() const { return tombstones_; }
  // Below it the log is compacted after this round.
  [[nodiscard]] offset end() const { return known_end_; }
  // No record below it is left after this round.
  [[nodiscard]] offset swept_end() const {
    return known_end_ > settings_.local_start ? settings_.local_start : offset{0};
  }
  [[nodiscard]] size_t keys() const { return newest_.size(); }

private:
  [[nodiscard]] result<batch_rest> clean_records(const batch_header& header, byte_view batch);
  [[nodiscard]] batch_rest clean_marker(const batch_header& header);
  [[nodiscard]] bool may_be_repeated(const batch_header& header) const;
  void note_kept_tombstone(offset at, timestamp horizon);
  void note_unread_tombstone(offset at, timestamp horizon);

  offset end_;
  offset known_end_;
  timestamp now_;
  timestamp horizon_; // of tombstones that are seen for the first time
  offset cleaned_by_all_;
  purge_marks purged_;
  kept_tombstones tombstones_{{}, {}, {}, offset{0}};
  producer_table producers_;
  key_offsets newest_;
  compaction_settings settings_;
  aborted_batches aborted_;
  std::map<producer_id, offset> newest_markers_; // that this round has read
  bool crowded_ = false;                         // these two are as large as the keys may be
};

} // namespace pessoa::protocol

// One copy of a partition's log: segment files of checksummed, chained frames, and what is derived from them.
//
// Segments, epoch lineage and producer state are one object: exactly one actor owns it
// at a time, lends it to an epoch and gets it back. Indexes, lineage and producer snapshots lie beside the
// segments and are rebuilt from them when in doubt. docs/internals/formats/segment.md describes the files.
//
// Threads: write, sync, truncate, remove_before, roll and close are called by one thread at a time, except that
// sync and note_durable_in_journal may run beside the next commit's write; read, offset_for_time and the getters may run beside them.
//
// Blocking: everything that says so touches files and belongs on the storage pool. Getters never block on
// I/O.
//
// Failure: the first failed write or sync ends the store (docs/internals/protocols/durability.md). From then on every write says
// storage_failed; an error means "unknown", never "not there". disk_full before the first byte of a write
// leaves the log usable.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "persistence/log/log_rewrite.hpp"
#include "persistence/log/replica_marks.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/ids.hpp"
#include "schema/records/producer_table.hpp"
#include "schema/seams/clock.hpp"
#include "schema/topic_config.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::persistence {

// A stamped batch on its way to the disk. The batch's own header says base offset and epoch.
struct frame_input {
  bytes batch;
  timestamp append_time; // wall time at the leader; retention goes by it (failures N5)
  // For a frame that recovery writes again: the durable end that the old frame had recorded.
  offset durable_end{0};
  bool may_use_reserve = false; // most of it, in a commit of such frames only
};

// Where a leadership epoch began.
struct epoch_start {
  leader_epoch epoch;
  offset start;
  friend bool operator==(const epoch_start&, const epoch_start&) = default;
};

// The records from the log start to the local start, which only the bucket has.
struct evicted_records {
  offset log_start{0};
  timestamp max_time = no_timestamp; // their largest record time, or a later one
  std::vector<epoch_start> lineage;  // of the epochs that began below the local start
};

class log_extents;
class page_cache;
class write_behind;

struct log_settings {
  int64_t segment_bytes = 1ll << 30;
  int64_t segment_ms = 7ll * 24 * 3600 * 1000;
  int64_t segment_jitter_ms = 0; // a segment is closed up to so much earlier, another share of it for each
  int64_t index_interval_bytes = 64 << 10;
  size_t open_sealed_max = 1;                  // of the closed segments, so many stay open for reads
  uint64_t producer_snapshot_bytes = 64 << 10; // that a start may have to read behind the newest snapshot
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  size_t producers_max = 10'000; // per partition
  int64_t producer_expiry_ms = 24 * 3600 * 1000;
  bool may_use_reserve = false; // the metadata log: on a full disk topics can still be deleted
  // So many records, and for so long, may be acknowledged before they are synced; 1, 0: none.
  int64_t flush_messages = 1;
  int64_t flush_ms = 0;
  // A busy log takes a producer snapshot at most this often, so a start may also have to read that much of it.
  int64_t producer_snapshot_pause_ms = 0;
  page_cache* cache = nullptr;    // the node's; null: the kernel decides alone
  log_extents* extents = nullptr; // the node's; null: none are recorded

  // These settings, with those of a topic over them.
  [[nodiscard]] log_settings with(const topic_config& config) const;
};

// The content of a log's own files at its last sync (log_extents.hpp).
struct log_extent {
  uint32_t generation = 0;
  offset log_start{0}, local_start{0}, end{0};
  bool has_state = false; // the file `state`
  friend bool operator==(const log_extent&, const log_extent&) = default;
};

// The result of recovery, for the log line, /metrics and the coverage probes.
struct recovery_report {
  bool clean = false;      // the clean-stop mark vouched for it
  uint64_t bytes_read = 0; // bounded by what was not known durable
  uint64_t torn_bytes_cut = 0;
  uint64_t frames_from_journal = 0;
  bool index_rebuilt = false;
  bool producers_rebuilt = false;
  std::optional<std::string> loss; // damage below the recorded durable end: this replica has lost data
  offset durable_end{0};           // with a loss: the highest that was recorded
  bool journal_is_damaged = false; // likewise: the journal had some of the lost records
  bool is_shorter = false;         // it lacks a part of `journal_frames::extent`
};

// The journal's frames for one log, oldest first, from commit_service::recovered. Recovery appends those that
// the log lacks.
struct journal_frames {
  struct entry {
    frame_input frame;
    uint32_t generation; // of the log when it was written: a later truncation took it away
  };
  std::vector<entry> entries;
  struct lost_frames {
    uint32_t generation;
    offset end;
  };
  std::vector<lost_frames> lost; // were in the journal and are damaged there; the segments may have them
  // Set if the journal is damaged so that the logs of the damaged frames are unknown: every log is in doubt.
  std::optional<std::string> damage;
  // Not from the journal, but likewise kept outside the log's folder. A log that lacks a part of it has a loss, unless it
  // `may_be_shorter`, because other replicas have the records.
  std::optional<log_extent> extent;
  bool may_be_shorter = false;
};

// The background sync of one log's segments, for the commit service. Safe beside everything else; outlives
// the log.
class segment_sync {
public:
  virtual ~segment_sync() = default;
  // Syncs all that was written before the call. The end that is now synced in the segments. Blocking. Errors:
  // storage_failed (the log has failed), not_found (the log is gone).
  virtual result<offset> sync() = 0;
  // A hint before sync(): the syncs of many logs take less time when the disk has their data together. Blocking.
  virtual void start_write_back() {}
  // The last known synced end, without I/O.
  [[nodiscard]] virtual result<offset> synced_end() = 0;
};

// The extent of a read, found without reading the records.
struct stored_extent {
  size_t first_bytes = 0;      // of the batch that would come first; 0: there is none
  uint64_t bytes_left = 0;     // what one read could give at most; a little too much, never too little
  std::optional<offset> begin; // read from there on: what lies before it has lost its records (compaction)
  timestamp first_time = no_timestamp; // of the first record in that batch
};

struct read_batches {
  bytes data;                           // whole batches, one after another, as they came from the client
  offset first{0};                      // base offset of the first batch; may be below the offset asked for
  offset next{0};                       // one past the last record in `data`
  timestamp append_time = no_timestamp; // of the newest frame; another copy of it keeps that time
  std::vector<aborted_range> aborted = {}; // of read_with_aborted(), by marker
  bool cold = false;                       // from behind the page cache's budget
  bool all_have_records = false;           // true: no batch is empty; false: some may be
  timestamp first_append_time = no_timestamp;
};

struct append_times {
  timestamp earliest, latest{INT64_MAX};
  [[nodiscard]] bool contain(timestamp time) const { return earliest <= time && time <= latest; }
};

// How far partition_log::verify() has come.
struct verify_cursor {
  offset next{0};
  uint64_t bytes_read = 0;
  bool at_end = false;
  // Where `next` lies, as long as the log has this segment in this generation.
  std::weak_ptr<void> segment;
  uint64_t generation = 0, position = 0;
  std::optional<uint32_t> previous_crc;
};
using batch_visitor = std::function<void(const batch_header& header, byte_view batch)>;

class partition_log {
public:
  // Opens or creates the log in `directory` and recovers it: the torn tail is cut, what the journal has and
  // the log lacks is appended, and everything is synced (file and directory) before it counts as durable.
  // Damage below what is known to have been durable is never cut: the log then opens with report.loss and
  // failed() set, can be read up to the damage, and takes no writes. Blocking. Errors: storage_failed,
  // disk_full, unsupported_version.
  static result<std::unique_ptr<partition_log>> open(storage_env& env, std::string directory,
                                                     partition_key key, log_settings settings,
                                                     bool clean_stop, journal_frames journal,
                                                     recovery_report& report);
  virtual ~partition_log(); // closes files, syncs nothing

  // -- facts, never blocking ---
  [[nodiscard]] virtual partition_key key() const = 0;
  [[nodiscard]] virtual const std::string& directory() const = 0;
  [[nodiscard]] virtual offset log_start() const = 0;
  // The first offset on this disk; at least the log start. Reads below it give offset_out_of_range.
  [[nodiscard]] virtual offset local_start() const { return log_start(); }
  // No evicted record has a later time; no_timestamp while there is none.
  [[nodiscard]] virtual timestamp evicted_time() const { return no_timestamp; }
  [[nodiscard]] virtual offset log_end() const = 0;     // one past the last record written
  [[nodiscard]] virtual offset durable_end() const = 0; // one past the last record known to be on disk
  // Counts truncations; a commit's answer carries it, and an answer of another generation is dropped
  // (failures R25).
  [[nodiscard]] virtual uint64_t generation() const = 0;
  [[nodiscard]] virtual leader_epoch last_epoch() const = 0;          // no_epoch when empty
  [[nodiscard]] virtual std::vector<epoch_start> lineage() const = 0; // ascending
  [[nodiscard]] virtual producer_table producers() const = 0;         // of what was written
  [[nodiscard]] virtual uint64_t size_bytes() const = 0;
  [[nodiscard]] virtual size_t segment_count() const = 0;
  [[nodiscard]] virtual std::optional<error> failed() const = 0;
  // Below it each key has one record on this disk, or the records are gone.
  [[nodiscard]] virtual offset compacted_end() const { return log_start(); }
  // Whether it has ever had a transactional batch.
  [[nodiscard]] virtual bool has_transactions() const { return false; }
  [[nodiscard]] virtual std::optional<offset> oldest_open_transaction() const { return std::nullopt; }
  [[nodiscard]] replica_marks& marks() const { return marks_; }

  // -- writing: blocking, one caller at a time ---
  // Appends the frames to the active segment (page cache), rolling where the settings say. Requires: each
  // batch begins at log_end, epochs do not go back. After ok, log_end is behind the last one; nothing is
  // durable yet. Roll syncs the segment it leaves, and the directory.
  virtual result<void> write(const std::vector<frame_input>& frames) = 0;
  // As write(), for frames that go into the journal next: the log keeps them in memory, and writes them later. Never blocks,
  // and then neither does note_durable_in_journal(). False: nothing was done, because more than an append is needed.
  virtual bool write_to_memory(const std::vector<frame_input>& /*frames*/,
                               const std::shared_ptr<write_behind>& /*budget*/) {
    return false;
  }
  // Makes all that was written durable, file and names. Returns the durable end.
  virtual result<offset> sync() = 0;
  // How long written records may stay without a sync after they were acknowledged; 0: they are synced before. Not more than
  // an hour.
  [[nodiscard]] virtual duration unsynced_max() const { return duration{0}; }
  // Whether all that was written may be acknowledged as it is: its end. nullopt: it has to be synced first.
  virtual std::optional<offset> end_without_sync() { return std::nullopt; }
  // The frames up to `end` are durable elsewhere (in the journal): raises durable_end without syncing the
  // segment.
  virtual void note_durable_in_journal(offset end) = 0;
  // The work that the last commits have left and that no answer needs, such as write-back; empty if there is none. It blocks,
  // may run beside anything else or never, and does nothing once the log is closed.
  virtual std::function<void()> take_deferred_work() { return {}; }
  // Encoded frames of what the last write() appended, for the journal: pieces that lie one after another in
  // the segment (header, batch, padding), the batches shared and not copied. Empty once they are durable.
  virtual std::vector<bytes> last_written_frames() const = 0;
  // The handle that lets the commit service sync the segments behind the journal; null means: sync this log
  // in every round.
  virtual std::shared_ptr<segment_sync> background_sync() { return nullptr; }
  // May be written while the disk is below the reserve (the metadata log: topics can still be deleted).
  [[nodiscard]] virtual bool may_use_reserve() const { return false; }
  // Removes everything from `to` on. Requires: to >= local_start and a whole-batch boundary (else the whole
  // batch goes). Durable when it returns. Bumps generation. After disk_full nothing has changed.
  virtual result<void> truncate(offset to) = 0;
  // Removes all records, epochs and producers, and continues at `at`: for a follower that was away until no
  // replica had its next record any more. Durable when it returns; a crash meanwhile leaves the old log, a
  // part of its end, or the new beginning. Errors: invalid_argument (below the log end), those of
  // remove_before.
  // `producers`: those below `at`, with their last markers.
  virtual result<void> begin_anew(offset at, const producer_table& producers = {}) = 0;
  // The same for a log whose records below `at` are in the bucket. A higher log start stays. A crash meanwhile leaves the
  // old log, perhaps with that log start, or the new one; never another local start. Requires: evicted.log_start < at, and
  // the records here from that start on are the bucket's.
  virtual result<void> begin_evicted(offset at, const producer_table& producers,
                                     const evicted_records& evicted);
  // As remove_before(), for the local start: the log start and the epochs stay. An active segment that has records below
  // `start` is closed, so that it can go later. `max_time`: as evicted_time(). Requires: `start` is where a batch begins.
  virtual result<uint64_t> evict_before(offset start, timestamp max_time);
  // Retention and DeleteRecords: raises log_start (never beyond `start`), and unlinks whole segments below
  // it. The new start is durable before a file goes. Returns bytes freed.
  virtual result<uint64_t> remove_before(offset start) = 0;
  // The log start that retention by time and size asks for at wall time `now`, if it moves. Never beyond
  // `limit` (the high watermark). Cheap.
  [[nodiscard]] virtual std::optional<offset> retention_start(timestamp now, offset limit) const = 0;
  // -- compaction ---
  // The backlog of compaction: closed segments that end at or below `limit` and were written by `written_by`.
  // Cheap.
  [[nodiscard]] virtual compaction_backlog backlog(offset limit, timestamp written_by) const;
  // Whether the active segment has records and is old enough for the next write to close it. Cheap.
  [[nodiscard]] virtual bool roll_due(timestamp) const { return false; }
  // Closes the active segment without that write, unless it is empty. Blocking; as writing, one caller at a time.
  virtual result<void> roll() { return {}; }
  // Begins to write the closed segments anew that begin below `end`. One at a time; it ends the one before. Blocking; as
  // writing, one caller at a time, as the next.
  virtual result<std::unique_ptr<log_rewrite>> rewrite(offset end);
  // Everything below `end` is compacted. Durable when it returns.
  virtual result<void> note_compacted(offset end);

  // Settings that may change while it is open.
  virtual void apply(log_settings settings) = 0;
  // Writes producer snapshot and index ends so that a clean start reads nothing. For the clean stop.
  virtual result<void> checkpoint() = 0;
  // Syncs the segments and closes all files; they are opened again on demand. A failed sync ends the store.
  // Also writes an index entry and a producer snapshot, so that a start after a kill reads only a few KiB of
  // an idle log. Blocking; as writing, one caller at a time.
  virtual void release_files() = 0;

  // -- reading: blocking, beside writers ---
  // Whole batches from the one that contains `from`, below `limit` (exclusive; high watermark or log end), at
  // most `bytes_max` but at least one batch (KIP-74). Every frame and batch checksum is verified: a damaged
  // byte is never returned (ec::corrupt_data). Empty data when from >= limit. Errors: offset_out_of_range.
  virtual result<read_batches> read(offset from, offset limit, size_t bytes_max) const = 0;
  // The same, with every aborted range that overlaps the batches. Both come from the same segments (failures T13).
  virtual result<read_batches> read_with_aborted(offset from, offset limit, size_t bytes_max) const {
    return read(from, limit, bytes_max);
  }
  // The ranges that overlap [from, end), without the batches.
  virtual result<std::vector<aborted_range>> find_aborted(offset /*from*/, offset /*end*/) const {
    return std::vector<aborted_range>{};
  }
  // The local start, and the last markers below it: for a replica that begins anew there.
  virtual result<std::pair<offset, transaction_table>> start_with_markers() const {
    return std::pair{local_start(), transaction_table{}};
  }
  // How much a read from there would find: batches with records, or, if there is none, the last batch without
  // any, behind which the reader goes on. Reads heads of frames only. Errors: those of read().
  virtual result<stored_extent> measure(offset from, offset limit) const = 0;
  // The size of the frames from the one that has `from` to the end of the log. Errors: those of read().
  virtual result<uint64_t> bytes_from(offset from) const;
  // The first local record with time >= `at` below `limit`: its offset, time and epoch. nullopt when there is none.
  struct time_position {
    offset at;
    timestamp time;
    leader_epoch epoch;
  };
  virtual result<std::optional<time_position>> offset_for_time(timestamp at, offset limit) const = 0;
  // The first offset in [from, limit) whose batch was appended within `times`; `limit` if there is none. Reads heads of frames
  // only, and none before the first batch of `times.earliest` or later. Errors: corrupt_data, storage_failed.
  virtual result<offset> first_appended_within(append_times /*times*/, offset from, offset /*limit*/) const {
    return from;
  }
  // Verifies every byte of the next frames, about `bytes_max` of them, and leaves no file open. The log may change between
  // two calls. Errors: corrupt_data (damaged, missing or unreadable), storage_failed (a file cannot be opened or written).
  virtual result<void> verify(verify_cursor& cursor, uint64_t bytes_max, const batch_visitor& visit) const;

private:
  mutable replica_marks marks_;
};

} // namespace pessoa::persistence

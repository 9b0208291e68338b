// The journal: one file to sync for a round of many logs. Their segments follow in the background.
//
// Promises: when append() returns ok, the records are durable. A file goes only when every log with frames in
// it has synced its segments since; the oldest goes first, durably. After a failed write or sync, what it held
// stays, and the caller syncs segments instead. A full disk ends only the newest file; any other failure ends the journal.
//
// A file that is trimmed is kept as a *spare*, and the next file is written over it. Then a sync finds its blocks and its
// length on the disk, and waits for the data alone.
//
// Appending is for one caller at a time (the round); everything else may run beside it.
// docs/internals/formats/journal.md has the bytes, journal_recovery.hpp the way back.
#pragma once

#include "persistence/commit/direct_appender.hpp"
#include "persistence/commit/journal_format.hpp"
#include "persistence/commit/journal_manifest.hpp"
#include "persistence/commit/journal_marker.hpp"
#include "persistence/log/partition_log.hpp"
#include "schema/seams/clock.hpp"

#include <deque>
#include <map>
#include <mutex>

namespace pessoa::persistence {

class journal {
public:
  struct limits {
    uint64_t bytes_max; // of all files; beyond it full() holds. Spares are kept below it
    uint64_t file_bytes_max;
    // A file of at most so many logs ends early and is trimmed at once: that takes fewer syncs than making new files does.
    size_t few_logs = 0;
  };
  // `time` makes the tags of files (journal_format.hpp): no client knows the nanosecond.
  journal(storage_env& env, std::string directory, journal_manifest& manifest, const clock& time,
          uint64_t next_number, uint64_t previous_bytes, limits sizes);
  // Spares that a life before has left. Durable after a sync of the directory.
  static result<void> remove_old_spares(storage_env& env, const std::string& directory);

  // A log's part of a round.
  struct entry {
    journal_record record;             // key, generation, base, end, frame_count
    std::vector<pessoa::bytes> frames; // partition_log::last_written_frames
    std::shared_ptr<segment_sync> log;
  };
  // Whether records of so many bytes fit into the blocks that the newest file has. Never blocks.
  [[nodiscard]] bool has_room(uint64_t bytes) const;
  // Sets disk space aside for such records, in a new file if need be. Errors: as append().
  result<void> make_room(uint64_t bytes);
  // Writes and syncs all of them. After another error than disk_full the journal is over: usable() is false.
  result<uint64_t> append(std::vector<entry>& round);
  // The same in two steps, for records that fit into the blocks which the newest file has. Never blocks. False: nothing was
  // done. Otherwise it has taken the entries, and finish_append() must follow `ended`.
  bool start_append(std::vector<entry>& round, async_writer& writer, std::function<void()> ended);
  // After `ended`. False: finish_append() may block, because an interrupted write has to be repeated.
  [[nodiscard]] bool can_finish_at_once();
  result<uint64_t> finish_append();
  // Tells the manifest how much is durable. append() does that by itself. Blocking.
  void record_durable_bytes();
  [[nodiscard]] bool usable() const;
  // Why it will take no more records before the next start.
  [[nodiscard]] std::optional<error> failure() const;
  [[nodiscard]] bool full() const;
  [[nodiscard]] uint64_t bytes() const;

  // -- trimming: blocking ---
  [[nodiscard]] bool wants_trim() const;
  // One step: syncs one log that leans on the oldest file, or removes that file. False when nothing could be
  // done.
  result<bool> trim_step();
  // Syncs every log that leans on it and removes all files. The error of a log that could not be synced, or
  // storage_failed while a file is needed beside those of before; that file stays.
  result<void> flush();
  // As in commit_service. The files so far take no more records, and are never written over.
  void begin_purge();
  result<bool> purge_step();
  // Removes the spares, for a full disk. True if there was one.
  bool remove_spares();
  // The log is synced, and no frame of it will come back from here, or from the files of before (`held_before`), when this
  // returns ok.
  result<void> forget(const partition_key& key, segment_sync& log, bool held_before);
  // For a log that is about to be deleted: no file waits for its segments any more.
  void abandon(const partition_key& key);
  // As forget(), for a log that is synced or abandoned.
  result<void> forget(const partition_key& key, bool held_before);
  // Before the files of lives before are removed.
  result<void> remove_marker_if_unused();
  // The files of lives before are gone: what was to be forgotten of them need not be known any more.
  void old_files_are_gone();

private:
  struct lean {
    offset end;
    std::shared_ptr<segment_sync> log;
    bool written_back = false; // its write-back was started
  };
  struct file {
    uint64_t number;
    uint64_t size = 0; // of what was synced
    uint64_t room = 0; // its length on the disk: zeros or old content may lie behind `size`
    std::unique_ptr<direct_appender> open; // the newest
    uint32_t tag = 0;
    uint32_t last_crc = 0;
    std::map<partition_key, lean> leans;
    std::map<partition_key, bool> holds; // logs with frames here since they were last forgotten
    bool forgets_older = false;          // says that frames in files of before are to be forgotten
  };
  struct spare {
    uint64_t number;
    uint64_t room;
  };
  struct encoded_round {
    file* to;
    uint64_t bytes;
    uint32_t last_crc;
  };
  struct started_append {
    encoded_round encoded;
    std::vector<entry> entries;
    async_writer* writer;
  };
  // Both require: mutex_ held. The file is null if the next round needs another.
  [[nodiscard]] bool has_few_logs(const file& which) const;
  [[nodiscard]] file* open_file() const;
  result<encoded_round> encode(std::vector<entry>& round, file& to);
  void note_synced(const encoded_round& encoded, std::vector<entry>& round, uint64_t room);
  void await_started_append();
  error note_failure(const error& why);
  result<file*> file_to_write();
  result<void> begin_file();
  result<std::unique_ptr<random_file>> make_file(byte_view header, uint64_t number,
                                                 const std::optional<spare>& old);
  result<uint64_t> write(std::vector<entry>& round);
  result<bool> step(bool keep_spares);
  [[nodiscard]] error needed_by_next_start() const;
  void write_back_next_logs(file& oldest);
  result<void> remove(const file& oldest, bool keep_spare);
  [[nodiscard]] std::string path(uint64_t number) const {
    return directory_ + "/" + journal_file_name(number);
  }
  [[nodiscard]] std::string spare_path(uint64_t number) const {
    return directory_ + "/" + spare_journal_file_name(number);
  }

  storage_env& env_;
  const std::string directory_;
  journal_manifest& manifest_;
  const clock& time_;
  const limits sizes_;
  const journal_marker marker_{env_, directory_}; // changed under append_

  std::mutex append_;            // one writer: a round or a forget
  std::vector<uint8_t> headers_; // under append_: of the records of a round,
  std::vector<byte_view> parts_; // and all their pieces
  std::mutex started_mutex_;     // the next two; held while the write is awaited
  std::optional<started_append> started_;
  std::optional<result<uint64_t>> outcome_; // of that, until finish_append()
  std::mutex trim_;                         // one trimmer
  mutable std::mutex mutex_;                // what follows; never held over I/O
  std::deque<std::unique_ptr<file>> files_; // oldest first
  uint64_t next_number_;
  uint64_t purge_end_ = 0; // files and spares below this number are to be removed
  uint64_t previous_bytes_;
  uint64_t bytes_ = 0; // on the disk, without spares
  std::vector<spare> spares_;
  std::optional<error> broken_;
  std::optional<error> stuck_; // the oldest file holds frames of a log that cannot be synced
};

} // namespace pessoa::persistence

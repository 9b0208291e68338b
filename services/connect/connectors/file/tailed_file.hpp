// The lines of one log file, and how far they were read. Rotation may move them to another file, such as a compressed copy.
#pragma once

#include "services/connect/connectors/doubt_book.hpp"
#include "services/connect/connectors/file/file_position.hpp"
#include "services/connect/connectors/lines.hpp"

#include <filesystem>
#include <sys/stat.h>

namespace pessoa::connect {

class tailed_file {
public:
  using clock = std::chrono::steady_clock;

  tailed_file(std::string name, file_position position) : key(std::move(name)), at(std::move(position)) {}

  // Takes note of size and time. False if the file no longer has what was read from it.
  result<bool> inspect();
  // Reading goes on at `at.offset` of this file.
  void attach(std::unique_ptr<file_content> file);
  // Adds lines, up to the size that inspect() saw. Holes are skipped.
  result<void> read(source_batch& batch, const std::string& topic, size_t bytes, doubt_book& doubts);
  void finish_line(source_batch& batch, const std::string& topic);

  // Nothing of it is known yet, so it may be a copy or the replacement of another.
  [[nodiscard]] bool is_new() const { return content && at.known.empty(); }
  [[nodiscard]] bool is_lost() const { return !content && !at.is_missing && !is_forgotten; }
  [[nodiscard]] bool is_rotated() const { return at.path != at.origin; }
  // Only its name suggests that it belongs to a log. It is neither read nor stored.
  [[nodiscard]] bool is_stranger() const { return needs_evidence && !matches && is_new(); }
  [[nodiscard]] bool has_unread() const { return content && !is_new() && !is_at_end_ && !at.is_finished; }
  [[nodiscard]] int64_t unread_bytes() const { return has_unread() ? content->bytes_after(lines_.fed()) : 0; }
  [[nodiscard]] bool has_unfinished_line() const { return content && !problem && lines_.has_unfinished(); }
  // The file was truncated or overwritten during a read.
  [[nodiscard]] bool was_interrupted() const { return content && was_interrupted_; }
  [[nodiscard]] bool is_quiet(clock::duration time) const { return clock::now() - quiet_since >= time; }
  // The same, or by the file's own time.
  [[nodiscard]] bool is_unmodified(clock::duration time) const {
    return is_quiet(time) || at.status.age() >= time;
  }

  std::string key;
  file_position at;
  std::unique_ptr<file_content> content; // null until the file is found
  std::optional<error> problem;          // until the file changes

  bool matches = false;         // one of the globs
  bool is_candidate = false;    // it is open only because it may have the content of a lost file
  bool needs_evidence = false;  // that it is a rotated form of its origin
  bool is_adopted = false;      // that evidence was found
  bool is_held = false;         // in this scan: it may be a copy that has stalled
  bool is_no_copy = false;      // a person has decided that
  bool was_renamed = false;     // in this run
  bool was_the_log = false;     // it has left its origin in this run
  bool is_skipped = false;      // until the file changes
  bool was_overwritten = false; // or truncated
  bool is_sealed = false;       // a copy that nothing is added to
  bool is_forgotten = false;
  bool needs_saving = false;
  int64_t searches = 0; // since it was lost

  clock::time_point quiet_since = clock::now(); // its last change or renaming
  clock::time_point wanted_at =
      clock::now(); // when it last matched, or had a rotated name of a file that does

private:
  result<bool> is_intact();
  result<void> read_piece(doubt_book& doubts, const line_splitter::emit& add);
  result<void> skip_hole(doubt_book& doubts, const line_splitter::emit& add);
  void note_progress();
  [[nodiscard]] line_splitter::emit adder(source_batch& batch, const std::string& topic) const;

  line_splitter lines_{0};
  bool is_at_end_ = false, was_interrupted_ = false;
};

uint64_t directory_hash(const std::string& path);
bool is_in_family(const file_position& file);
// In a copy of a directory, all files look new.
bool has_its_directory(const file_position& file);
// A rotated file whose log is still there has expired. Any other may come back.
void mark_missing(tailed_file& file);
// logrotate's renamecopy leaves no other trace of the directory that it has copied to.
bool seeks_its_copy(const tailed_file& file);

} // namespace pessoa::connect

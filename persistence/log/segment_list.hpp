// The segments of a log in offset order, with what is known about each. The last one is the active segment.
//
// A value without I/O or a lock. A copy shares the files and keeps the facts of that moment.
// Invariant, unless records are lost: each segment ends where the next one begins.
#pragma once

#include "persistence/log/partition_log.hpp"
#include "persistence/log/segment.hpp"

#include <span>
#include <vector>

namespace pessoa::persistence {

struct segment_entry {
  std::shared_ptr<segment> file;
  segment_facts facts;

  [[nodiscard]] offset base() const { return file->base(); }
};

class segment_list {
public:
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] auto begin() const { return entries_.begin(); }
  [[nodiscard]] auto end() const { return entries_.end(); }
  [[nodiscard]] const segment_entry& operator[](size_t index) const { return entries_[index]; }
  [[nodiscard]] segment_entry& operator[](size_t index) { return entries_[index]; }
  // Both require: not empty.
  [[nodiscard]] const segment_entry& active() const { return entries_.back(); }
  [[nodiscard]] segment_entry& active() { return entries_.back(); }

  // -- lookup ---
  [[nodiscard]] uint64_t size_bytes() const;
  // The index of the last segment that begins at or below `at`.
  [[nodiscard]] std::optional<size_t> index_of(offset at) const;
  // The first segment that has records at or above `at`.
  [[nodiscard]] std::optional<segment_entry> first_ending_above(offset at) const;
  // How many leading segments end at or below `start`. The active segment never counts.
  [[nodiscard]] size_t count_below(offset start) const;
  // The sealed segments that begin below `end`.
  [[nodiscard]] std::vector<segment_entry> sealed_below(offset end) const;
  // The index of the first of `wanted`, if these very files are consecutive sealed segments.
  [[nodiscard]] std::optional<size_t> find_sealed(std::span<const segment_entry> wanted) const;

  // -- retention and compaction ---
  // The end of the last leading segment that is too old at `now` or makes the log too large; at most `limit`.
  [[nodiscard]] std::optional<offset> expired_end(const log_settings& settings, timestamp now,
                                                  offset limit) const;
  // See partition_log::backlog(). Everything below `compacted_end` is compacted.
  [[nodiscard]] compaction_backlog backlog(offset compacted_end, offset limit, timestamp written_by) const;

  // -- changes; none of them touches a file ---
  void push_back(segment_entry entry) { entries_.push_back(std::move(entry)); }
  void drop_first(size_t count);
  void keep_first(size_t count);
  void replace(size_t first, size_t count, segment_entry by);

private:
  std::vector<segment_entry> entries_;
};

} // namespace pessoa::persistence

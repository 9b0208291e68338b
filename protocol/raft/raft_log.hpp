// The metadata log as Raft sees it: whole batches in memory, with the term that wrote each, and the voters that the newest of
// them name. Entries that a snapshot replaces can be forgotten: the log then begins later.
//
// A position is a record's offset, and an entry boundary wherever this file says "boundary". Two logs that have the same term
// before the same offset are equal below it (Raft's log matching), so they have the same boundaries there.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/records/metadata_records.hpp"

#include <optional>
#include <vector>

namespace pessoa::protocol {

// One proposal: a record batch, never split.
struct raft_entry {
  offset base{0};
  offset end{0};
  leader_epoch term;
  bytes batch;                          // with base and term stamped
  std::optional<voters_changed> voters; // named by the batch, if any
};

// The state to which the log below `end` has led, all of it committed (chapter 5).
struct raft_snapshot {
  offset end{0};                     // 0: there is none
  leader_epoch last_term = no_epoch; // of the record before `end`
  voters_changed voters;             // in force there
  bytes data;                        // for other nodes, as it lies on the disk
};

class raft_log {
public:
  // The state before the first entry.
  struct beginning {
    offset at{0};
    leader_epoch term_before = no_epoch;
    voters_changed voters; // while no entry says otherwise
  };
  // Requires: `entries` follow one another from there.
  raft_log(beginning from, std::vector<raft_entry> entries);

  [[nodiscard]] offset begin() const { return begin_; }
  [[nodiscard]] offset end() const { return entries_.empty() ? begin_ : entries_.back().end; }
  [[nodiscard]] leader_epoch last_term() const {
    return entries_.empty() ? term_before_ : entries_.back().term;
  }
  // Of the record before `at`; no_epoch at offset 0. Requires: begin() <= at <= end().
  [[nodiscard]] leader_epoch term_before(offset at) const;
  [[nodiscard]] bool is_boundary(offset at) const;

  // In force as soon as they are in the log (Raft, section 6), and until they are cut from it.
  [[nodiscard]] const voters_changed& voters() const { return voters_.back().who; }
  [[nodiscard]] offset voters_end() const { return voters_.back().end; } // of the entry that says so
  // Whether the voter may be needed for a majority: yes, until other voters are committed (4.2.2).
  [[nodiscard]] bool may_be_needed(const voter& who, offset committed) const;

  // Requires: entry.base == end(), and a term that does not go back.
  void append(raft_entry entry);
  // Removes every entry that reaches beyond `to`.
  void truncate(offset to);
  // Removes the entries below `to`. Requires: a boundary.
  void forget(offset to);

  // Whole entries in [from, to). Requires: boundaries.
  [[nodiscard]] std::vector<raft_entry> entries(offset from, offset to) const;
  // The entries from `from` on: whole batches of at most `bytes_max`, at least one if there is one. Requires:
  // a boundary.
  struct slice {
    bytes batches;
    offset end{0};
  };
  [[nodiscard]] slice batches_from(offset from, size_t bytes_max) const;
  // The last boundary at or below `limit` whose record before it is of `term` or an older one; begin() when there is none. A log
  // that has `term` before `limit` can agree with this one up to there, and not beyond.
  [[nodiscard]] offset may_agree_below(offset limit, leader_epoch term) const;

private:
  [[nodiscard]] size_t index_of(offset at) const; // of the entry that holds it; size() at the end

  struct said {
    offset end;
    voters_changed who;
  };
  offset begin_;
  leader_epoch term_before_;
  std::vector<raft_entry> entries_;
  std::vector<said> voters_; // the first is in force at the beginning
};

} // namespace pessoa::protocol

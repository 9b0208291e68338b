// Tells a reader that compaction has removed a tombstone before the reader got to it.
//
// A tombstone goes only after every replica has dropped the values that it deletes. A reader begins at the offset up to which
// they had done so. The tombstones below it delete nothing that the reader has, and it has read those below its position.
//
// Pure. docs/internals/protocols/compaction.md
#pragma once

#include "pessoa/record.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::client {

// Of the replica that has answered a fetch.
struct deletion_marks {
  int64_t tombstones_end = 0;   // one past the last tombstone that compaction has removed
  int64_t unclassified_end = 0; // likewise by an earlier release, which counted transaction markers too
  int64_t cleaned_by_all = 0;   // every replica had compacted the log below it before the read
};

// The reader may have keys that were deleted at offsets in [from, to).
struct missed_deletions {
  topic_partition at;
  int64_t from = 0;
  int64_t to = 0;
  // False: only markers may have gone, or the reader may have begun afterwards. That deserves a warning and no more.
  bool is_certain = false;
};
// "compaction has removed tombstones between offsets 3 and 7 of orders-0 before they were read"
[[nodiscard]] std::string to_string(const missed_deletions& missed);

// The metadata of an offset whose reader is to go on with the keys that it has, whatever it has missed so far.
inline constexpr std::string_view deletions_accepted = "pessoa began=accepted";

class deletion_watch {
public:
  // For a reader that has no record of the partition yet.
  deletion_watch() = default;
  // For a reader that goes on. `began_at`: as began_at() gave it; none, if that was not stored.
  static deletion_watch resume(std::optional<int64_t> began_at);
  // Likewise, from the metadata of its group's offset. Any text that to_metadata() has not made means that no mark is stored.
  static deletion_watch from_metadata(std::string_view metadata);
  // Empty without a mark.
  [[nodiscard]] std::string to_metadata() const;
  // The metadata for a copy of the log that lacks the log's marks, so that the reader is told there too.
  static std::string metadata_for_copy(const std::string& metadata, int64_t position, int64_t tombstones_end);

  // Judges the answer to a fetch at `from`. Each finding comes once.
  [[nodiscard]] std::optional<missed_deletions> check(const topic_partition& at, int64_t from,
                                                      int64_t log_start, const deletion_marks& marks);
  // The fetch has returned records.
  void note_records() { has_records_ = true; }
  // Somebody else has moved the reader's offset. The reader keeps its keys, and so needs the tombstones from `from` on.
  void note_move(int64_t from, int64_t to);
  // How far a reader at this position has really read.
  [[nodiscard]] int64_t read_end(int64_t position) const {
    return move_ && move_->to == position ? move_->from : position;
  }
  // To be stored no later than the first position behind a record. None: no fetch was answered yet.
  [[nodiscard]] std::optional<int64_t> began_at() const { return began_at_; }

private:
  bool has_records_ = false;
  std::optional<int64_t> began_at_;
  int64_t inherited_end_ = 0; // the `tombstones_end` of the log that this one is a copy of
  deletion_marks reported_;
  struct offset_move {
    int64_t from = 0, to = 0;
  };
  std::optional<offset_move> move_; // it counts only for a fetch at its `to`
};

} // namespace pessoa::client

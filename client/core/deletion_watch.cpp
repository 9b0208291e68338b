#include "client/core/deletion_watch.hpp"

#include "schema/base/joined.hpp"
#include "schema/records/missed_deletions.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::client {

namespace {

constexpr std::string_view inherited_label = " inherited=";
// The group's coordinator appends these too (protocol/group/moved_offsets.hpp).
constexpr std::string_view moved_label = " moved=", destination_label = " to=";

// Removes the label and its number from the front of `text`.
std::optional<int64_t> take_labelled_offset(std::string_view& text, std::string_view label) {
  if (!text.starts_with(label)) return std::nullopt;
  int64_t value = 0;
  const auto read = std::from_chars(text.data() + label.size(), text.data() + text.size(), value);
  if (read.ec != std::errc{} || value < 0) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(read.ptr - text.data()));
  return value;
}

} // namespace

std::string to_string(const missed_deletions& missed) {
  const auto removed = joined("compaction ", missed.is_certain ? "has" : "may have", " removed ");
  if (missed.to - missed.from == 1)
    return joined(removed, "a tombstone at offset ", missed.from, " of ", to_string(missed.at),
                  " before it was read");
  return joined(removed, "tombstones between offsets ", missed.from, " and ", missed.to - 1, " of ",
                to_string(missed.at), " before they were read");
}

deletion_watch deletion_watch::resume(std::optional<int64_t> began_at) {
  deletion_watch out;
  out.has_records_ = true;
  out.began_at_ = began_at;
  return out;
}

deletion_watch deletion_watch::from_metadata(std::string_view metadata) {
  auto out = resume(take_labelled_offset(metadata, began_label));
  if (!out.began_at_) return out;
  out.inherited_end_ = take_labelled_offset(metadata, inherited_label).value_or(0);
  const auto from = take_labelled_offset(metadata, moved_label);
  if (const auto to = take_labelled_offset(metadata, destination_label); from && to)
    out.note_move(*from, *to);
  return out;
}

void deletion_watch::note_move(int64_t from, int64_t to) {
  from = read_end(from);
  if (from == 0) *this = resume(std::nullopt); // it has no keys
  if (began_at_) move_ = {from, to};
}

std::string deletion_watch::to_metadata() const {
  if (!began_at_) return {};
  auto out = joined(began_label, *began_at_);
  if (inherited_end_ > *began_at_) out += joined(inherited_label, inherited_end_);
  if (move_) out += joined(moved_label, move_->from, destination_label, move_->to);
  return out;
}

std::string deletion_watch::metadata_for_copy(const std::string& metadata, int64_t position,
                                              int64_t tombstones_end) {
  auto watch = from_metadata(metadata);
  if (!watch.began_at_ || tombstones_end <= watch.read_end(position)) return metadata;
  watch.inherited_end_ = std::max(watch.inherited_end_, tombstones_end);
  return watch.to_metadata();
}

std::optional<missed_deletions> deletion_watch::check(const topic_partition& at, int64_t from,
                                                      int64_t log_start, const deletion_marks& marks) {
  const auto highest = std::max(marks.tombstones_end, marks.unclassified_end);
  const auto new_mark = std::max(highest, marks.cleaned_by_all);
  const auto read = read_end(from);
  if (!has_records_ || read == 0 || (!began_at_ && from <= log_start)) {
    // A reader at the log's start without a mark is new, or was sent there.
    began_at_ = new_mark;
    inherited_end_ = 0;
    return std::nullopt;
  }
  if (!began_at_) {
    began_at_ = highest;
    if (highest <= from) return std::nullopt;
    return missed_deletions{at, from, highest, false};
  }
  const auto safe_end = std::max(read, *began_at_);
  if (const auto end = std::max(marks.tombstones_end, inherited_end_);
      end > std::max(safe_end, reported_.tombstones_end)) {
    reported_.tombstones_end = end;
    return missed_deletions{at, read, end, true};
  }
  // After a report the move stays, because a reader that has not seen the report yet may store this state.
  if (move_ && reported_.tombstones_end == 0) {
    if (move_->to == from) {
      // It needs the tombstones of the keys that it has, and like a new reader those of the keys that it reads again.
      began_at_ = std::min(safe_end, new_mark);
      inherited_end_ = 0;
      move_->from = safe_end;
    }
    // While the stored offset is 0, only the move tells that the reader has keys.
    if (move_->to != 0) move_.reset();
  }
  if (marks.unclassified_end > std::max(safe_end, reported_.unclassified_end)) {
    reported_.unclassified_end = marks.unclassified_end;
    return missed_deletions{at, read, marks.unclassified_end, false};
  }
  return std::nullopt;
}

} // namespace pessoa::client

#include "persistence/log/active_scan.hpp"

#include "persistence/log/frame_walk.hpp"
#include "persistence/log/journal_replay.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// Extends the synced part by this frame, if it lies below the synced end.
bool take_if_synced(scan_result& found, const frame_view& view, uint64_t position) {
  if (view.next_offset() > found.synced_end) return false;
  extend(found.synced_facts, view, position);
  found.synced_crc = view.header.header_crc;
  return true;
}

} // namespace

bool active_scan::read_indexed_head(const random_file& file, const index_entry& entry, frame_view& view) {
  const auto head = read_frame_head(file, key_, entry.position, entry.at);
  if (!head.ok() || entry.kind != index_kind::frame) return false;
  report_.bytes_read += head->bytes_read;
  if (!head->view) return false;
  view = *head->view;
  // The scan never begins at a frame that was truncated: its synced end is void. Old blocks may show such a
  // frame in the place of a lost one, and only the chain from the frame before reveals that.
  return view.header.generation >= state_.generation || entry.at < state_.truncated_to;
}

result<walk_start> active_scan::choose_start() {
  auto& active = segments_.active();
  auto& index = active.file->index();
  PESSOA_TRY(auto file, active.file->file());
  auto entries = index.entries();
  report_.index_rebuilt = report_.index_rebuilt || index.damaged();
  std::optional<offset> synced;
  walk_start from{0, active.base(), std::nullopt};
  // A truncation sets the mark before it saves the epochs.
  if (!state_.truncating) from.known = index.durable_mark().value_or(offset{0});
  active.facts = {.end = active.base()};
  size_t kept = 0;
  for (size_t i = entries.size(); i-- > 0;) {
    frame_view view;
    if (synced && entries[i].at > *synced) continue;
    if (!read_indexed_head(*file, entries[i], view)) {
      report_.index_rebuilt = true;
      continue;
    }
    if (!synced) {
      synced = std::max(view.header.synced_end, from.known);
      from.known = *synced;
    }
    if (entries[i].at > *synced) continue;
    from.position = entries[i].position;
    from.expected = entries[i].at;
    active.facts.max_time = entries[i].max_time_before;
    active.facts.last_append = entries[i].max_append_before;
    kept = i + 1;
    break;
  }
  index.keep(kept);
  if (from.position > 0) { // the age of a segment is that of its first frame
    frame_view first;
    if (read_indexed_head(*file, {active.base(), 0, {}, {}, index_kind::frame}, first))
      active.facts.first_append = first.header.append_time;
  } else if (segments_.size() > 1 && segments_[segments_.size() - 2].base() >= state_.rewritten_to) {
    PESSOA_TRY(from.previous_crc, last_crc_of(segments_[segments_.size() - 2], key_));
  }
  from.verified_last = static_cast<uint64_t>(settings_.index_interval_bytes) / 8;
  active.facts.size = from.position;
  active.facts.end = *from.expected;
  return from;
}

const char* active_scan::rejection_of(const frame_view& view, scan_result& found) const {
  auto& h = view.header;
  bool behind = state_.truncating ? view.next_offset() > state_.truncated_to : h.base >= state_.truncated_to;
  bool older = h.generation < state_.generation;
  if (behind && older && state_.truncating) return "it was truncated"; // this start finishes the truncation
  if (behind && older)
    found.contradiction = "a frame that was truncated is still there";
  else if (h.generation > state_.generation || (behind && state_.truncating))
    found.contradiction = "a frame knows of a truncation that the log does not";
  else if (!found.epochs.empty() && h.epoch < found.epochs.back().epoch)
    found.contradiction = "an epoch goes back";
  return found.contradiction;
}

result<scan_result> active_scan::run(const walk_start& from, uint64_t file_size,
                                     const journal_frames& journal, replayed_producers& producers) {
  auto& active = segments_.active();
  PESSOA_TRY(auto file, active.file->file());
  scan_result found;
  found.from = *from.expected;
  found.tail.last_indexed = from.position;
  found.synced_end =
      std::max({from.known, found.from, active.file->index().durable_mark().value_or(offset{0})});
  found.synced_facts = active.facts;
  found.synced_crc = from.previous_crc;
  auto next_entry = journal.entries.begin();
  // Requires: `base` does not go back.
  auto journalled_at = [&](offset base) -> const bytes* {
    for (; next_entry != journal.entries.end(); ++next_entry) {
      auto head = parse_batch_header(next_entry->frame.batch);
      if (!head.ok() || !is_current(*next_entry, state_) || head->base_offset < base) continue;
      return head->base_offset == base ? &next_entry->frame.batch : nullptr;
    }
    return nullptr;
  };
  const char* rejection = nullptr;
  auto take = [&](const frame_view& view, uint64_t position, byte_view frame) {
    if (!rejection) rejection = rejection_of(view, found);
    if (rejection) return false;
    auto& h = view.header;
    // When a file grows, a power loss may expose a frame that an earlier recovery has cut.
    const auto* journalled = h.base >= found.synced_end ? journalled_at(h.base) : nullptr;
    if (journalled != nullptr && !same_bytes(*journalled, frame.subspan(frame_header_size, h.batch_length))) {
      rejection = "the journal has another batch at this offset";
      return false;
    }
    if (found.epochs.empty() || h.epoch > found.epochs.back().epoch)
      found.epochs.push_back({h.epoch, h.base});
    found.durable_end = std::max(found.durable_end, h.durable_end);
    found.tail.add_frame(active, view, position, settings_);
    producers.apply(view);
    // A frame proves that those below its synced end are on the disk.
    found.synced_end = std::max(found.synced_end, h.synced_end);
    auto& unsynced = found.unsynced;
    while (!unsynced.empty() && take_if_synced(found, unsynced.front().view, unsynced.front().position))
      unsynced.pop_front();
    if (unsynced.empty() && take_if_synced(found, view, position)) return true;
    // A batch that the journal has is shared, not copied.
    unsynced.push_back({view, position,
                        journalled != nullptr
                            ? *journalled
                            : bytes::copy(frame.subspan(frame_header_size, h.batch_length))});
    return true;
  };
  read_window window{*file, file_size};
  PESSOA_TRY(found.end, walk_frames(window, key_, from, walk_depth::whole, take));
  found.tail.last_crc = found.end.last_crc;
  found.stop_reason = rejection ? rejection : to_string(found.end.defect);
  // Below the durable end only heads are read. A damaged batch that claims too many records could hide that
  // the next ones are missing.
  if (found.end.defect == frame_defect::false_end) found.contradiction = to_string(found.end.defect);
  if (found.end.defect == frame_defect::unsupported)
    return error{ec::unsupported_version, active.file->path() + " at byte "
                                              + std::to_string(found.end.position)
                                              + ": a frame of a newer format version"};
  if (found.end.position < file_size) {
    PESSOA_TRY(auto behind, durable_end_recorded_in(window, key_, state_.generation, found.end.position + 1));
    found.durable_end = std::max(found.durable_end, behind.value_or(offset{0}));
  }
  report_.bytes_read += window.bytes_read();
  found.durable_end = std::max(found.durable_end, active.file->index().durable_mark().value_or(offset{0}));
  // A truncation first syncs everything below it, even if the mark that says so is gone with its index.
  // Frames that an unfinished truncation removes are not reported as lost.
  if (state_.truncating)
    found.durable_end = state_.truncated_to;
  else
    found.durable_end = std::max(found.durable_end, state_.truncated_to);
  return found;
}

} // namespace pessoa::persistence

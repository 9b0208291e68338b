#include "persistence/log/log_reader.hpp"

#include "persistence/log/batch_collector.hpp"
#include "persistence/log/frame_walk.hpp"
#include "persistence/log/segment_tail.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

error damage_in(const segment& file, uint64_t position, frame_defect defect) {
  return {ec::corrupt_data, describe_damage(file, position, defect)};
}

// The first record of a segment in [start, limit) whose time is at least `at`.
result<std::optional<partition_log::time_position>> find_time_in(const segment_entry& entry,
                                                                 const random_file& file,
                                                                 const partition_key& key, timestamp at,
                                                                 offset start, offset limit) {
  walk_start from{0, entry.base(), std::nullopt};
  if (auto indexed = entry.file->index().find_time(at); indexed && indexed->kind == index_kind::frame) {
    PESSOA_TRY(const auto head, read_frame_head(file, key, indexed->position, indexed->at));
    if (head.view) from = {indexed->position, indexed->at, std::nullopt};
  }
  std::optional<partition_log::time_position> found;
  std::optional<uint64_t> candidate;
  auto pass = [&](const frame_view& view, uint64_t position, byte_view) {
    if (view.header.base >= limit) return false;
    if (!view.batch.control() && view.batch.max_timestamp >= at && view.next_offset() > start)
      candidate = position;
    return !candidate;
  };
  // Batch by batch: the maximum timestamp in a header may belong to a record below the log start.
  for (;;) {
    candidate.reset();
    PESSOA_TRY(auto walked, walk_frames(file, key, from, entry.facts.size, walk_depth::heads, pass));
    if (!candidate) {
      if (walked.position < entry.facts.size && walked.defect != frame_defect::none)
        return damage_in(*entry.file, walked.position, walked.defect);
      return found;
    }
    auto base = *walked.next;
    auto take = [&](const frame_view& view, uint64_t, byte_view frame) {
      if (view.header.base != base) return false;
      auto reader = batch_reader::open(frame.subspan(frame_header_size, view.header.batch_length));
      while (reader.ok() && !found) {
        auto next = reader->next();
        if (!next.ok() || !*next) break;
        if ((*next)->record.time < at || (*next)->at < start || (*next)->at >= limit) continue;
        found = partition_log::time_position{(*next)->at, (*next)->record.time, view.header.epoch};
      }
      return true;
    };
    walk_start one{*candidate, base, std::nullopt};
    PESSOA_TRY(auto after, walk_frames(file, key, one, entry.facts.size, walk_depth::whole, take));
    if (found) return found;
    if (after.position <= *candidate) return damage_in(*entry.file, *candidate, after.defect);
    from = {after.position, after.next, std::nullopt};
  }
}

} // namespace

// -- finding a frame ---

std::optional<uint64_t> log_reader::hinted(offset from, offset base) {
  mutex_lock lock{mutex_};
  for (auto& h : hints_)
    if (h.next == from && h.base == base) return h.position;
  return std::nullopt;
}

// Remembers where the next read will begin, so that sequential consumers never search.
void log_reader::hint(offset next, offset base, uint64_t position) {
  mutex_lock lock{mutex_};
  for (auto& h : hints_)
    if (h.next == next && h.base == base) return;
  hints_[next_hint_++ % hints_.size()] = {next, base, position};
}

void log_reader::forget_positions() {
  mutex_lock lock{mutex_};
  hints_ = {};
}

// Of the sealed segments only those read last stay open.
void log_reader::keep_few_open(const location& used) {
  if (used.active) return;
  const auto open_max = log_.current_settings().open_sealed_max;
  std::shared_ptr<segment> previous;
  {
    mutex_lock lock{mutex_};
    std::erase_if(open_sealed_, [&](const auto& each) {
      return !each.owner_before(used.file) && !used.file.owner_before(each);
    });
    open_sealed_.push_back(used.file);
    if (open_sealed_.size() <= open_max) return;
    previous = open_sealed_.front().lock();
    open_sealed_.erase(open_sealed_.begin());
  }
  // A truncation may have made it active again. Closed with unsynced frames, it would hide a failed write-back.
  if (previous && previous != used.file && previous != log_.active_segment().file) previous->release();
}

bool log_reader::is_empty_range(offset from, offset& limit) const {
  mutex_lock lock{log_.mutex};
  limit = std::min(limit, log_.log_end);
  return from >= log_.state.local_start() && from >= limit && from <= log_.log_end;
}

result<log_reader::location> log_reader::locate(offset from) {
  auto wanted = [&] { return log_.directory.log_name() + ": offset " + std::to_string(from.value()); };
  location at;
  {
    mutex_lock lock{log_.mutex};
    if (from < log_.state.local_start() || from > log_.log_end)
      return error{ec::offset_out_of_range, "offset " + std::to_string(from.value())
                                                + " is outside the log, which goes from "
                                                + std::to_string(log_.state.local_start().value()) + " to "
                                                + std::to_string(log_.log_end.value())};
    if (auto index = log_.segments.index_of(from))
      at = {log_.segments[*index].file, log_.segments[*index].facts, 0, *index + 1 == log_.segments.size()};
  }
  if (!at.file || from >= at.facts.end) return error{ec::corrupt_data, wanted() + " was lost"};
  if (auto position = hinted(from, at.file->base())) {
    at.position = *position;
    return at;
  }
  PESSOA_TRY(auto file, at.file->file());
  if (auto entry = at.file->index().find(from); entry && entry->position < at.facts.size) {
    PESSOA_TRY(const auto head, read_frame_head(*file, log_.directory.key(), entry->position, entry->at));
    if (head.view) at.position = entry->position;
  }
  return at;
}

// -- read ---

result<read_batches> log_reader::read(offset from, offset limit, size_t bytes_max) {
  shared_lock files{log_.files_mutex};
  return read_batches_from(from, limit, bytes_max);
}

result<read_batches> log_reader::read_with_aborted(offset from, offset limit, size_t bytes_max) {
  shared_lock files{log_.files_mutex};
  PESSOA_TRY(auto out, read_batches_from(from, limit, bytes_max));
  PESSOA_TRY(out.aborted, aborted_between(out.first, out.next));
  return out;
}

result<std::vector<aborted_range>> log_reader::find_aborted(offset from, offset end) {
  shared_lock files{log_.files_mutex};
  return aborted_between(from, end);
}

// Memory first: a roll may move its ranges into a file meanwhile, but never the reverse.
result<std::vector<aborted_range>> log_reader::aborted_between(offset from, offset end) {
  std::vector<aborted_range> recent, out;
  const auto state = log_.current_state();
  if (from >= end || end <= state.transactions_from) return out;
  const auto recent_from = log_.producers.find_aborted(from, end, recent);
  if (from < recent_from)
    PESSOA_CHECK(log_.transactions.find_aborted(log_.current_segments(), state, from, end, recent_from, out));
  out.insert(out.end(), recent.begin(), recent.end());
  return out;
}

result<std::pair<offset, transaction_table>> log_reader::start_with_markers() {
  shared_lock files{log_.files_mutex};
  const auto state = log_.current_state();
  PESSOA_TRY(auto markers,
             log_.transactions.last_markers_below(log_.current_segments(), state.local_start(), state));
  return std::pair{state.local_start(), std::move(markers)};
}

// Every checksum is verified. Damage behind the first batch ends the read, and the next one reports it.
result<read_batches> log_reader::read_batches_from(offset from, offset limit, size_t bytes_max) {
  if (is_empty_range(from, limit)) return read_batches{{}, from, from};
  PESSOA_TRY(auto at, locate(from));
  PESSOA_TRY(auto file, at.file->file());
  auto* cache = log_.current_settings().cache;
  batch_collector frames{*file, at.position, at.facts.size, bytes_max,
                         cache != nullptr && !cache->holds(*at.file, at.position)};
  read_batches out{{}, from, from};
  out.all_have_records = true;
  auto defect = frame_defect::none;
  bool crosses = false; // the batch asked for ends above the limit
  std::optional<offset> expected;
  while (frames.position() < at.facts.size && out.next < limit) {
    const bool first = frames.collected_bytes() == 0;
    PESSOA_TRY(const auto head, frames.head());
    frame_view view;
    defect = parse_frame_head(head, log_.directory.key(), view);
    if (defect == frame_defect::none && expected && view.header.base != *expected)
      defect = frame_defect::wrong_offset;
    if (defect != frame_defect::none) break;
    expected = view.next_offset();
    if (view.next_offset() <= from) { // between the index entry and the place asked for
      frames.skip(view.header);
      continue;
    }
    crosses = view.next_offset() > limit;
    if (!first && (crosses || frames.collected_bytes() + view.header.batch_length > bytes_max)) break;
    PESSOA_TRY(const auto body, frames.body(view.header));
    // Verifies the batch, and with it its record count.
    defect = body.size() + frame_header_size < view.header.frame_length ? frame_defect::incomplete
                                                                        : check_frame_body(body, view.header);
    const bool misplaced =
        view.next_offset() > at.facts.end || (first && !crosses && view.header.base > from);
    if (defect == frame_defect::none && misplaced) defect = frame_defect::wrong_offset;
    if (defect != frame_defect::none || crosses) break;
    if (first) {
      out.first = view.header.base;
      out.first_append_time = view.header.append_time;
    }
    frames.keep(view.header);
    if (view.batch.record_count == 0) out.all_have_records = false;
    out.next = view.next_offset();
    out.append_time = std::max(out.append_time, view.header.append_time);
  }
  const auto end = frames.position();
  if (frames.collected_bytes() > 0) {
    out.data = std::move(frames).finish();
    hint(out.next, at.file->base(), end);
    out.cold = cache != nullptr && cache->read(at.file, {at.position, end});
    if (out.cold) file->expect_sequential_reads();
  } else if (defect != frame_defect::none || !crosses) {
    // Without a defect, the segment ends before its recorded end.
    return damage_in(*at.file, end, defect == frame_defect::none ? frame_defect::wrong_offset : defect);
  }
  keep_few_open(at);
  return out;
}

result<stored_extent> log_reader::measure(offset from, offset limit) {
  shared_lock files{log_.files_mutex};
  if (is_empty_range(from, limit)) return stored_extent{};
  stored_extent out;
  // Kafka's clients take several answers without a record for a batch that is too large for them.
  bool more = false;
  do {
    PESSOA_TRY(auto at, locate(from));
    PESSOA_TRY(auto file, at.file->file());
    bool found = false;
    auto pass = [&](const frame_view& view, uint64_t position, byte_view) {
      if (view.next_offset() <= from) return true; // between the index entry and the place asked for
      found = true;
      more = view.next_offset() <= limit;
      if (!more) return false;
      out = {view.header.batch_length, at.facts.size - position, from,
             view.batch.log_append_time() ? view.batch.max_timestamp : view.batch.base_timestamp};
      hint(from, at.file->base(), position);                // the read that follows begins there
      more = view.header.batch_length == batch_header_size; // the frame vouches for its length
      if (more) from = view.next_offset();
      return more;
    };
    walk_start begin{at.position, std::nullopt, std::nullopt};
    PESSOA_TRY(auto walked,
               walk_frames(*file, log_.directory.key(), begin, at.facts.size, walk_depth::heads, pass));
    if (!found || walked.defect != frame_defect::none)
      return damage_in(*at.file, walked.position,
                       walked.defect == frame_defect::none ? frame_defect::wrong_offset : walked.defect);
    keep_few_open(at);
  } while (more && from < limit);
  return out;
}

result<uint64_t> log_reader::bytes_from(offset from) {
  const shared_lock files{log_.files_mutex};
  if (auto limit = offset_max; is_empty_range(from, limit)) return uint64_t{0};
  PESSOA_TRY(const auto at, locate(from));
  PESSOA_TRY(const auto file, at.file->file());
  const auto pass = [from](const frame_view& view, uint64_t, byte_view) {
    return view.next_offset() <= from;
  };
  const walk_start begin{at.position, std::nullopt, std::nullopt};
  PESSOA_TRY(const auto walked,
             walk_frames(*file, log_.directory.key(), begin, at.facts.size, walk_depth::heads, pass));
  if (walked.defect != frame_defect::none) return damage_in(*at.file, walked.position, walked.defect);
  keep_few_open(at);
  uint64_t size = 0;
  const mutex_lock lock{log_.mutex};
  for (const auto& entry : log_.segments)
    if (entry.base() >= at.file->base()) size += entry.facts.size;
  return size - walked.position;
}

// -- by time ---

result<std::optional<partition_log::time_position>> log_reader::offset_for_time(timestamp at, offset limit) {
  shared_lock files{log_.files_mutex};
  segment_list segments;
  offset start;
  {
    mutex_lock lock{log_.mutex};
    segments = log_.segments;
    start = log_.state.local_start();
    limit = std::min(limit, log_.log_end);
  }
  for (auto& entry : segments) {
    if (entry.facts.max_time < at || entry.facts.end <= start) continue;
    if (entry.base() >= limit) break;
    PESSOA_TRY(auto file, entry.file->file());
    PESSOA_TRY(auto found, find_time_in(entry, *file, log_.directory.key(), at, start, limit));
    if (found) return found;
    keep_few_open({entry.file, entry.facts, 0, &entry == &segments.active()});
  }
  return std::optional<partition_log::time_position>{};
}

result<offset> log_reader::first_appended_within(append_times times, offset from, offset limit) {
  const shared_lock files{log_.files_mutex};
  const auto segments = log_.current_segments();
  const auto& key = log_.directory.key();
  for (const auto& entry : segments) {
    if (entry.facts.last_append < times.earliest || entry.facts.end <= from) continue;
    if (entry.base() >= limit) break;
    PESSOA_TRY(const auto file, entry.file->file());
    auto& index = entry.file->index();
    walk_start begin{0, entry.base(), std::nullopt};
    for (const auto& indexed : {index.find(from), index.find_append_time(times.earliest)}) {
      if (!indexed || indexed->position <= begin.position || indexed->position >= entry.facts.size) continue;
      PESSOA_TRY(const auto head, read_frame_head(*file, key, indexed->position, indexed->at));
      if (head.view) begin = {indexed->position, indexed->at, std::nullopt};
    }
    std::optional<offset> found;
    const auto pass = [&](const frame_view& view, uint64_t /*position*/, byte_view /*frame*/) {
      if (view.header.base >= limit || (view.next_offset() > from && times.contain(view.header.append_time)))
        found = std::min(std::max(view.header.base, from), limit);
      return !found;
    };
    PESSOA_TRY(const auto walked, walk_frames(*file, key, begin, entry.facts.size, walk_depth::heads, pass));
    keep_few_open({entry.file, entry.facts, 0, &entry == &segments.active()});
    if (found) return *found;
    if (walked.position < entry.facts.size) return damage_in(*entry.file, walked.position, walked.defect);
  }
  return limit;
}

} // namespace pessoa::persistence

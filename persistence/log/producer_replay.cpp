#include "persistence/log/producer_replay.hpp"

#include "persistence/log/producer_snapshots.hpp"
#include "persistence/log/segment_tail.hpp"
#include "persistence/log/transaction_index.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

result<void> replay_segment(const log_directory& directory, const segment_entry& entry,
                            const log_state& state, replayed_producers& producers, recovery_report& report) {
  // Transactions cannot be rebuilt over a gap.
  const auto local_start = state.transactions_from < entry.facts.end ? no_offset : state.local_start();
  auto& facts = entry.facts;
  walk_start start{0, entry.base(), std::nullopt};
  if (auto indexed = entry.file->index().find(producers.from); indexed && indexed->kind == index_kind::frame)
    start = {indexed->position, indexed->at, std::nullopt};
  PESSOA_TRY(auto file, entry.file->file());
  auto replay = [&](const frame_view& view, uint64_t, byte_view) {
    producers.apply(view);
    return true;
  };
  walk_end walked;
  // The frame behind the last one is not read here, so the end that the last one claims is compared with the
  // known end.
  auto walk = [&](const walk_start& at) -> result<bool> {
    PESSOA_TRY(walked, walk_frames(*file, directory.key(), at, facts.size, walk_depth::heads, replay));
    report.bytes_read += walked.bytes_read;
    if (walked.position != facts.size) return false;
    if (walked.next.value_or(facts.end) == facts.end) return true;
    walked.defect = frame_defect::false_end;
    return false;
  };
  PESSOA_TRY(auto whole, walk(start));
  if (!whole && start.position != 0) { // the index entry may be wrong
    PESSOA_TRY(whole, walk({0, entry.base(), std::nullopt}));
  }
  if (whole) return {};
  // Damage below the local start is no loss, but it leaves a gap, as before the first segment.
  if (facts.end <= local_start) {
    producers.table = {};
    return {};
  }
  // The same holds for the removed part of this segment, if the index knows where that ends.
  auto kept = entry.file->index().find(local_start);
  if (kept && kept->kind == index_kind::frame && kept->position >= walked.position) {
    producers.table = {};
    PESSOA_TRY(whole, walk({kept->position, kept->at, std::nullopt}));
    if (whole) return {};
  }
  directory.report_loss(describe_damage(*entry.file, walked.position, walked.defect), report);
  return {};
}

} // namespace

void snapshot_lag::add(const frame_header& frame) {
  if (frame.base < snapshot_end) return; // recovery writes it again, and a durable snapshot has it
  written_bytes += frame.frame_length;
  replay_bytes += head_reading(frame.frame_length);
}

void replayed_producers::apply(const frame_view& view) {
  if (view.header.base < from) return;
  table.apply(view.batch, view.header.append_time, view.marker);
  lag.add(view.header);
}

result<replayed_producers> replay_producers(const log_directory& directory, const segment_list& segments,
                                            const log_state& state, offset end, recovery_report& report) {
  auto [snapshot_end, table] =
      producer_snapshots{directory.env(), directory.path()}.load(end, report.producers_rebuilt);
  auto first_base = segments[0].base();
  // Records between the snapshot and the first segment are missing, so the snapshot may be outdated: an
  // unknown producer is better than a wrong one.
  if (snapshot_end < first_base) {
    table = {};
    report.producers_rebuilt = true;
  }
  if (snapshot_end < first_base || snapshot_end == offset{0}) {
    auto markers = load_last_markers(directory, state, first_base);
    if (!markers && markers.error().code != ec::corrupt_data) return markers.error();
    if (markers)
      table.transactions() = std::move(*markers);
    else
      directory.report_loss(markers.error().message, report);
  }
  replayed_producers producers{std::max(snapshot_end, first_base), std::move(table), {snapshot_end}};
  for (auto& entry : segments) {
    if (state.has_transactions()) producers.table.transactions().forget_aborted_below(entry.base());
    if (entry.facts.end <= producers.from) continue;
    PESSOA_CHECK(replay_segment(directory, entry, state, producers, report));
    if (&entry != &segments.active()) entry.file->release();
  }
  return producers;
}

} // namespace pessoa::persistence

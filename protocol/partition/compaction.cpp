#include "protocol/partition/compaction.hpp"

#include "protocol/partition/erasure.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

timestamp later_by(timestamp at, int64_t ms) {
  int64_t sum = 0;
  return timestamp{__builtin_add_overflow(at.value(), ms, &sum) ? INT64_MAX : sum};
}

} // namespace

bool compaction_due(uint64_t clean_bytes, uint64_t dirty_bytes, timestamp oldest, const topic_config& config,
                    timestamp now) {
  if (dirty_bytes == 0) return false;
  if (has_waited_a_step(oldest, config, now)) return true;
  auto all = static_cast<double>(clean_bytes) + static_cast<double>(dirty_bytes);
  return static_cast<double>(dirty_bytes) >= config.min_cleanable_dirty_ratio * all;
}

offset jobs_floor(const reader_floors& floors) { return floors.queue ? floors.queue->at : no_floor; }

std::optional<reader_floor> tombstone_holder(const reader_floors& floors, const topic_config& config) {
  const bool group_holds = config.waits_for_groups && floors.group && floors.group->at < jobs_floor(floors);
  return group_holds ? floors.group : floors.queue;
}

std::vector<reader_floor> long_holders(const reader_floors& floors, const kept_tombstones& kept,
                                       offset old_end, const topic_config& config, timestamp now) {
  std::vector<reader_floor> out;
  if (floors.queue && floors.queue->at < old_end) out.push_back(*floors.queue);
  const auto holder = tombstone_holder(floors, config);
  if (!holder || !kept.unread || kept.unread->first < holder->at || std::ranges::count(out, *holder) > 0)
    return out;
  // The horizon lies delete.retention.ms behind the tombstone's first round.
  if (now - kept.unread->first_horizon > long_hold_ms - std::min(config.delete_retention_ms, long_hold_ms))
    out.push_back(*holder);
  return out;
}

kept_tombstones kept_tombstones::unknown(timestamp now, const topic_config& config) {
  return {later_by(now, config.delete_retention_ms), std::nullopt};
}

bool kept_tombstones::removable(timestamp now, offset cleaned_by_all, offset read_by_all) const {
  constexpr int64_t partial_pause_ms = 3600LL * 1000;
  if (unread) {
    const auto awaited = now < later_by(unread->found, partial_pause_ms) ? unread->last : unread->first;
    if (awaited < std::min(cleaned_by_all, read_by_all)) return true;
  }
  return (first_horizon && *first_horizon < now) || (first_expired && *first_expired < cleaned_by_all);
}

compaction_round::compaction_round(offset begin, offset end, timestamp now, compaction_settings settings,
                                   producer_table producers, key_offsets::secret secret)
    : end_(end), known_end_(begin), now_(now), horizon_(later_by(now, settings.delete_retention_ms)),
      cleaned_by_all_(settings.cleaned_by_all), producers_(std::move(producers)),
      newest_(settings.keys_max, secret), settings_(settings) {}

result<void> compaction_round::read(byte_view batch) {
  PESSOA_TRY(auto header, parse_batch_header(batch));
  if (header.next_offset() <= known_end_) return {};
  if (header.control()) newest_markers_[header.producer] = header.base_offset;
  crowded_ = aborted_.size() + newest_markers_.size() > settings_.keys_max;
  if (!header.control() && header.record_count > 0 && !aborted_.contains(header)) {
    PESSOA_TRY(auto reader, batch_reader::open(batch));
    for (;;) {
      PESSOA_TRY(auto next, reader.next());
      if (!next) break;
      if (next->record.key) newest_.note(*next->record.key, next->at);
    }
  }
  known_end_ = header.next_offset();
  return {};
}

// A new replica builds its producer state from this log, so the last batches of each producer must stay.
bool compaction_round::may_be_repeated(const batch_header& header) const {
  if (!header.idempotent()) return false;
  auto* known = producers_.find(header.producer);
  if (known == nullptr || known->epoch != header.pepoch) return false;
  auto end = known->batches.begin() + known->count;
  return std::any_of(known->batches.begin(), end,
                     [&](const producer_batch& b) { return b.first_offset == header.base_offset; });
}

void compaction_round::note_kept_tombstone(offset at, timestamp horizon) {
  if (now_ <= horizon)
    tombstones_.first_horizon = std::min(tombstones_.first_horizon.value_or(horizon), horizon);
  else
    tombstones_.first_expired = std::min(tombstones_.first_expired.value_or(at), at);
}

void compaction_round::note_unread_tombstone(offset at, timestamp horizon) {
  if (!tombstones_.unread) tombstones_.unread = unread_tombstones{at, at, horizon, now_};
  tombstones_.unread->last = at;
}

result<batch_rest> compaction_round::clean(const batch_header& header, byte_view batch) {
  using part = batch_rest::part;
  // Beyond the end of this round newer records are unknown, so nothing is removed.
  if (header.next_offset() > known_end_) return batch_rest{};
  if (header.control()) return clean_marker(header);
  PESSOA_TRY(auto rest, clean_records(header, batch));
  if (!header.transactional() || rest.what == part::nothing) return rest;
  if (rest.what == part::whole) rest = {part::changed, {batch.begin(), batch.end()}};
  detach_from_transaction(rest.data);
  return rest;
}

batch_rest compaction_round::clean_marker(const batch_header& header) {
  const auto at = header.base_offset;
  const auto* last = producers_.transactions().find(header.producer);
  const auto read = newest_markers_.find(header.producer);
  const bool superseded = last == nullptr || (last->marker > at && last->marker < known_end_)
                          || (read != newest_markers_.end() && read->second > at);
  if (!superseded) return {};
  const auto horizon = later_by(header.max_timestamp, settings_.delete_retention_ms);
  if (now_ <= horizon || at >= cleaned_by_all_) {
    note_kept_tombstone(at, horizon);
    return {};
  }
  PESSOA_PROBE("marker_compacted");
  purged_.end = std::max(purged_.end, at + 1);
  return {batch_rest::part::nothing, {}};
}

result<batch_rest> compaction_round::clean_records(const batch_header& header, byte_view batch) {
  using part = batch_rest::part;
  const bool needed = may_be_repeated(header);
  if (aborted_.contains(header))
    return needed ? batch_rest{part::changed, without_records(header)} : batch_rest{part::nothing, {}};
  if (header.record_count == 0) return batch_rest{needed ? part::whole : part::nothing, {}};
  auto horizon = delete_horizon(header);
  const auto is_unread = [&](const stored_record& record) {
    return horizon && *horizon < now_ && record.at >= settings_.read_by_all;
  };
  auto stays = [&](const stored_record& record) {
    if (record.at < settings_.local_start) return false;
    if (!record.key) return true;
    if (newest_.superseded(*record.key, record.at)) return false;
    if (!record.tombstone || !horizon || now_ <= *horizon || record.at >= cleaned_by_all_) return true;
    if (is_unread(record)) return true;
    purged_.end = std::max(purged_.end, record.at + 1);
    purged_.tombstones_end = std::max(purged_.tombstones_end, record.at + 1);
    return false;
  };
  auto keep = [&](const stored_record& record) {
    const bool kept = stays(record);
    if (!kept || !record.tombstone) return kept;
    tombstones_.end = std::max(tombstones_.end, record.at + 1);
    if (record.key && is_unread(record))
      note_unread_tombstone(record.at, *horizon);
    else
      note_kept_tombstone(record.at, horizon.value_or(horizon_));
    return true;
  };
  PESSOA_TRY(auto filtered, filter_batch(batch, keep, horizon_));
  if (!filtered.changed) return batch_rest{};
  if (filtered.records == 0 && !needed) return batch_rest{part::nothing, {}};
  return batch_rest{part::changed, std::move(filtered.data)};
}

} // namespace pessoa::protocol

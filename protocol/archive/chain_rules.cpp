#include "protocol/archive/chain_rules.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/batch/batch_filter.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

bool ends_below_local_start(const object_header& object, const log_bounds& log) {
  return log.has_evicted() && object.end < log.local_start;
}

uint32_t checksum_of_record(const record_view& record) {
  std::array<uint8_t, sizeof(int64_t)> time{};
  store_le(time.data(), record.time.value());
  auto sum =
      crc32c(record.value.value_or(byte_view{}), crc32c(record.key.value_or(byte_view{}), crc32c(time)));
  for (const auto& header : record.headers)
    sum = crc32c(header.value.value_or(byte_view{}), crc32c(as_bytes(header.key), sum));
  return sum;
}

std::vector<abandoned_range> merged_ranges(std::vector<abandoned_range> ranges) {
  std::ranges::sort(ranges, {}, &abandoned_range::first);
  std::vector<abandoned_range> out;
  for (const auto& range : ranges) {
    if (out.empty() || range.first > out.back().last + 1) {
      out.push_back(range);
      continue;
    }
    out.back().last = std::max(out.back().last, range.last);
    out.back().last_append = std::max(out.back().last_append, range.last_append);
  }
  return out;
}

std::vector<abandoned_range> abandoned_by_fork(const chain_tip& tip) {
  const auto& newest = *tip.newest;
  auto ranges = tip.head != nullptr ? tip.head->abandoned : std::vector<abandoned_range>{};
  abandoned_range lost{tip.head != nullptr ? tip.head->number + 1 : newest.first, newest.number,
                       newest.max_append};
  for (const auto& range : newest.abandoned) {
    if (range.last >= lost.first) lost.last_append = std::max(lost.last_append, range.last_append);
    if (range.first < newest.first)
      ranges.push_back({range.first, std::min(range.last, newest.first - 1), range.last_append});
  }
  ranges.push_back(lost);
  return merged_ranges(std::move(ranges));
}

// The numbers between two ranges below `first` are dead, so joining the ranges hides nothing.
bool fit_ranges_into_header(object_header& next) {
  auto& ranges = next.abandoned;
  while (ranges.size() > abandoned_ranges_max && ranges[1].first <= next.first) {
    ranges[1].first = ranges[0].first;
    ranges[1].last_append = std::max(ranges[0].last_append, ranges[1].last_append);
    ranges.erase(ranges.begin());
  }
  return ranges.size() <= abandoned_ranges_max;
}

} // namespace

// -- the head ---

object_fit check_fit(const object_header& object, const log_bounds& log, offset log_end,
                     const std::vector<epoch_begin>& lineage) {
  if (object.writer_epoch > log.epoch) return object_fit::no;
  if (ends_below_local_start(object, log)) return object_fit::no;
  if (object.end <= log.log_start) return object_fit::yes;
  if (object.end > log_end || object.last.epoch == no_epoch) return object_fit::no;
  if (epoch_at(lineage, object.end - 1) != object.last.epoch) return object_fit::no;
  return object.end > log.local_start && object.last.checksum ? object_fit::if_same_batch : object_fit::yes;
}

bool has_same_batch(const object_header& object, byte_view own) {
  const auto header = parse_batch_header(own).value();
  if (is_gap(header)) return true; // it may stand for several batches
  const auto checksum = mark_of(own).checksum;
  return header.next_offset() == object.end && (!checksum || checksum == object.last.checksum);
}

batch_mark mark_of(byte_view batch) {
  const auto header = parse_batch_header(batch).value();
  auto records = batch_reader::open(batch);
  while (records) {
    const auto next = records->next();
    if (!next || !*next) break;
    if ((*next)->at == header.last_offset()) return {header.epoch, checksum_of_record((*next)->record)};
  }
  return {header.epoch, std::nullopt};
}

object_number candidate_before(const object_header& object, const log_bounds& log) {
  if (!ends_below_local_start(object, log)) return object.number - 1;
  // So does its whole path.
  return object.abandoned.empty() ? -1 : object.abandoned.back().last;
}

// -- the next object ---

offset inherited_start(const chain_tip& tip, const log_bounds& log) {
  if (tip.newest == nullptr) return offset{0};
  if (!tip.is_forked()) return tip.newest->start;
  // Beyond the fork, that start speaks of other records.
  const auto fork = tip.head != nullptr ? tip.head->end : log.local_start;
  return std::max(std::min(tip.newest->start, fork), tip.head != nullptr ? tip.head->start : offset{0});
}

bool is_stuck(const chain_tip& tip, const log_bounds& log) {
  return tip.head == nullptr && log.local_start > std::max(log.log_start, inherited_start(tip, log));
}

std::optional<object_header> next_object(const chain_tip& tip, const log_bounds& log,
                                         const upload_terms& terms) {
  object_header next;
  next.writer_epoch = log.epoch;
  next.base = tip.uploaded_end();
  next.start = std::max(inherited_start(tip, log), terms.has_permit ? log.published_start : offset{0});
  // The head was not compared with this log then, so none of its records may count.
  if (next.start < log.log_start && log.log_start >= next.base) return std::nullopt;
  next.end = next.begin();
  if (next.end < log.local_start) return std::nullopt;
  if (tip.head != nullptr) {
    if (next.end == next.base) next.last = tip.head->last;
    next.total_bytes = tip.head->total_bytes;
    if (next.start < next.base) next.max_time = tip.head->max_time;
    next.max_append = tip.head->max_append;
  }
  if (tip.newest == nullptr) return next;

  next.number = tip.newest->number + 1;
  next.first = next.base <= next.start ? next.number : tip.newest->first;
  next.removed_bytes =
      next.first == next.number ? next.total_bytes : std::min(next.total_bytes, tip.newest->removed_bytes);
  next.abandoned = tip.is_forked() ? abandoned_by_fork(tip) : tip.newest->abandoned;
  if (terms.has_permit && terms.retention_ms >= 0)
    std::erase_if(next.abandoned, [&](const abandoned_range& range) {
      return range.last < tip.newest->first && terms.now - range.last_append > terms.retention_ms;
    });
  return fit_ranges_into_header(next) ? std::optional{next} : std::nullopt;
}

bool has_news(const object_header& next, const chain_tip& tip) {
  if (tip.newest == nullptr) return next.start > offset{0};
  return tip.is_forked() || next.start > tip.newest->start || next.abandoned != tip.newest->abandoned;
}

object_path first_candidates(const object_header& next, const chain_tip& tip) {
  if (next.first == next.number || (!tip.is_forked() && next.start == tip.newest->start)) return {0, -1, {}};
  return {next.first, next.number - 1, next.abandoned};
}

void begin_path_at(object_header& next, const object_header& first) {
  next.first = first.number;
  next.removed_bytes = first.total_bytes - first.blocks_bytes();
}

bool is_dead(object_number number, const object_header& newest) {
  return number < newest.first && !is_abandoned(newest.abandoned, number);
}

// -- retention ---

path_point point_of(const object_header& object) {
  return {object.end, object.total_bytes, object.max_time, object.max_append};
}

bool has_expired(const path_point& point, const retention_limits& limits, uint64_t total_bytes,
                 timestamp now) {
  const bool old = limits.ms >= 0 && now - point.max_append > limits.ms;
  const bool large =
      limits.bytes >= 0 && total_bytes >= point.total_bytes + static_cast<uint64_t>(limits.bytes);
  return old || large;
}

} // namespace pessoa::protocol

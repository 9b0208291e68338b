#include "protocol/archive/block_reads.hpp"

#include "schema/batch/record_batch.hpp"

#include <algorithm>
#include <functional>

namespace pessoa::protocol {

namespace {

// Visits the records from `start` on that are not older than `time`, until `visit` returns false.
result<void> visit_records_since(const object_block& block, timestamp time, offset start,
                                 const std::function<bool(const timed_record&)>& visit) {
  for (auto rest = block.batches.view(); !rest.empty();) {
    const auto header = parse_batch_header(rest).value();
    const auto batch = std::exchange(rest, rest.subspan(header.size())).first(header.size());
    if (header.control() || header.record_count == 0 || header.max_timestamp < time
        || header.next_offset() <= start)
      continue;
    PESSOA_TRY(auto records, batch_reader::open(batch));
    for (;;) {
      PESSOA_TRY(const auto next, records.next());
      if (!next) break;
      if (next->at >= start && next->record.time >= time
          && !visit({next->at, next->record.time, header.epoch}))
        return {};
    }
  }
  return {};
}

} // namespace

block_slice slice_block(const object_block& block, offset from, size_t bytes_max, bool whole_batch) {
  const auto all = block.batches.view();
  size_t begin = 0;
  auto first = parse_batch_header(all).value();
  // Kafka's clients take answers without a record for a batch that is too large for them.
  while (begin + first.size() < all.size()
         && (first.next_offset() <= from || first.size() == batch_header_size)) {
    begin += first.size();
    first = parse_batch_header(all.subspan(begin)).value();
  }
  block_slice out{{},
                  from,
                  {},
                  first.size(),
                  all.size() - begin,
                  first.log_append_time() ? first.max_timestamp : first.base_timestamp};
  if (first.size() > bytes_max && !whole_batch) return out;

  auto size = first.size();
  out.next = first.next_offset();
  while (begin + size < all.size()) {
    const auto batch = parse_batch_header(all.subspan(begin + size)).value();
    if (size + batch.size() > bytes_max) break;
    size += batch.size();
    out.next = batch.next_offset();
  }
  out.batches = block.batches.slice(begin, size);
  for (const auto& range : block.aborted)
    if (range.first < out.next && range.marker >= first.base_offset) out.aborted.push_back(range);
  return out;
}

result<std::optional<timed_record>> first_record_since(const object_block& block, timestamp time,
                                                       offset start) {
  std::optional<timed_record> found;
  PESSOA_CHECK(visit_records_since(block, time, start, [&found](const timed_record& record) {
    found = record;
    return false;
  }));
  return found;
}

result<timestamp> largest_record_time(const object_block& block, offset start) {
  auto largest = no_timestamp;
  PESSOA_CHECK(visit_records_since(block, timestamp{0}, start, [&largest](const timed_record& record) {
    largest = std::max(largest, record.time);
    return true;
  }));
  return largest;
}

size_t block_with(const object_header& object, offset at) {
  PESSOA_ASSERT(object.begin() <= at && at < object.end, at, object.end);
  return static_cast<size_t>(std::ranges::upper_bound(object.blocks, at, {}, &block_entry::end)
                             - object.blocks.begin());
}

} // namespace pessoa::protocol

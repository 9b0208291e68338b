#include "actors/log_status.hpp"

namespace pessoa::actors {

namespace {

constexpr size_t first_read_bytes = 64U << 10, further_read_bytes = 1U << 20, skipped_bytes_max = 16U << 20;

// The first offset from `from` on that is neither a marker nor aborted, as far as a limited search shows.
offset first_readable(const persistence::partition_log& log, offset from, offset end) {
  if (!log.has_transactions()) return from;
  for (size_t skipped = 0; from < end && skipped < skipped_bytes_max;) {
    const auto read = log.read_with_aborted(from, end, skipped == 0 ? first_read_bytes : further_read_bytes);
    if (!read || read->data.empty()) return from;
    const aborted_batches aborted{read->aborted};
    for (byte_view rest = read->data; !rest.empty();) {
      const auto header = parse_batch_header(rest).value();
      if (!header.control() && header.record_count > 0 && !aborted.contains(header)) return from;
      from = header.next_offset();
      rest = rest.subspan(header.size());
    }
    skipped += read->data.size();
  }
  return from;
}

} // namespace

void answer_status(const ptr<status_query>& query, partition_status status, log_loan log,
                   thread_pool& reads) {
  if (query->unread.empty() || log == nullptr) return query->reply->answer(std::move(status));
  reads.post([query, status = std::move(status), log = std::move(log)]() mutable {
    for (auto at : query->unread) {
      at = first_readable(*log, at, status.high_watermark);
      if (at == status.high_watermark) {
        status.times.push_back(no_record_follows);
        continue;
      }
      if (const auto there = log->measure(at, status.high_watermark))
        status.times.push_back(there->first_time);
      else // a lag is not worth a download: the record is at least as old as the youngest evicted one
        status.times.push_back(at >= log->log_start() && at < log->local_start() ? log->evicted_time()
                                                                                 : no_timestamp);
    }
    log = nullptr;
    query->reply->answer(std::move(status));
  });
}

} // namespace pessoa::actors

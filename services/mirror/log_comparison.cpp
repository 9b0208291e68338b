#include "services/mirror/log_comparison.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/stored_batches.hpp"

namespace pessoa::mirror {

namespace {

constexpr int32_t compared_bytes = 256 << 10;

client::result<std::optional<int64_t>> last_time_before(const copied_batches& read, int64_t end) {
  std::optional<int64_t> out;
  for (const auto& request : read.requests) {
    PESSOA_TRY(const auto batches, split_stored_batches(request));
    for (const auto& batch : batches)
      if (batch.header.record_count != 0 && batch.header.base_offset.value() < end)
        out = batch.header.max_timestamp.value();
  }
  return out;
}

client::result<source_fetched> fetch_batches_at(mirror_context& mirror, const source_place& place,
                                                int64_t from, bucket_wait wait) {
  for (const int64_t wait_ms : {int64_t{0}, mirror_patience_ms}) {
    PESSOA_TRY(const auto answers, mirror.source->fetch({.broker = place.leader,
                                                         .items = {{place, from}},
                                                         .wait_max = std::chrono::milliseconds{wait_ms},
                                                         .bytes_max = compared_bytes,
                                                         .partition_bytes_max = compared_bytes}));
    const auto& answer = answers.front();
    if (answer.error) return *answer.error;
    if (!answer.batches.empty() || from >= answer.last_stable) return answer;
    if (wait == bucket_wait::none) break;
  }
  return {ec::timed_out,
          joined("the source returns no batch at offset ", from, ", below its end: check its bucket")};
}

} // namespace

client::result<copied_batches> read_at_source(mirror_context& mirror, const source_place& place, int64_t from,
                                              bucket_wait wait) {
  PESSOA_TRY(const auto answer, fetch_batches_at(mirror, place, from, wait));
  return copy_batches(answer, from);
}

client::result<std::optional<log_anchor>> read_anchor(mirror_context& mirror, const source_place& place,
                                                      int64_t at, bucket_wait wait) {
  PESSOA_TRY(const auto answer, fetch_batches_at(mirror, place, at, wait));
  return anchor_in(answer.batches, at + 1);
}

client::result<tail_comparison> compare_with_source(mirror_context& mirror, const client::topic_info& copy,
                                                    const source_place& place, int64_t start, int64_t end,
                                                    bool is_compacted, bucket_wait wait) {
  const client::backup_access access{mirror.destination};
  const auto read_copy = [&](int64_t from) -> client::result<copied_batches> {
    PESSOA_TRY(auto read, access.read(copy, place.index, from, compared_bytes));
    source_fetched plain;
    plain.batches = bytes::take(std::move(read.data));
    return copy_batches(plain, from);
  };
  const auto read_source = [&](int64_t from) { return read_at_source(mirror, place, from, wait); };
  return compare_tails(read_copy, read_source, start, end, is_compacted);
}

client::result<bool> has_last_record(mirror_context& mirror, const client::topic_info& copy,
                                     const source_place& place) {
  const auto ends = mirror.source->offsets({place}, source_bound::last_stable);
  PESSOA_TRY(const auto end, ends.front());
  if (end == 0) return true;
  const std::vector<client::partition_ref> one{{&copy, place.index}};
  PESSOA_TRY(const auto own,
             client::backup_access{mirror.destination}.offsets(one, client::log_bound::last_stable));
  if (own.front() < end) return false;
  PESSOA_TRY(const auto compared,
             compare_with_source(mirror, copy, place, end - 1, end, false, bucket_wait::patient));
  return !compared.differs_at;
}

client::result<std::optional<int64_t>> last_time_between(mirror_context& mirror, const source_place& place,
                                                         int64_t start, int64_t end, bucket_wait wait) {
  constexpr int64_t growth = 16;
  for (auto from = end; from > start;) {
    from = std::max(start, end - std::max<int64_t>(1, (end - from) * growth));
    PESSOA_TRY(const auto read, read_at_source(mirror, place, from, wait));
    PESSOA_TRY(const auto time, last_time_before(read, end));
    if (time) return time;
  }
  return std::optional<int64_t>{};
}

} // namespace pessoa::mirror

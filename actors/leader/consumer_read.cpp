#include "actors/leader/consumer_read.hpp"

#include "actors/environment.hpp"
#include "persistence/log/page_cache.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

// Bounds the time for which one fetch keeps a storage thread.
constexpr size_t segments_max = 64;

result<fetched> read_segment(const persistence::partition_log& log, const protocol::read_log& read,
                             const fetch_command& command, bool whole_batch) {
  PESSOA_TRY(auto there, log.measure(read.from, read.limit));
  fetched out{{}, read.from, read.high_watermark, read.log_start, {}, there, read.last_stable};
  if (there.first_bytes == 0 || (there.first_bytes > read.bytes_max && !whole_batch)) return out;
  // Reserves the bytes that will be in memory: a first batch may be larger than the limit, and there may be
  // less.
  auto bytes_max = std::max<size_t>(there.first_bytes, std::min<uint64_t>(read.bytes_max, there.bytes_left));
  if (command.reserve && !(out.charge = command.reserve(bytes_max)))
    return error{ec::overloaded, "unsent responses have used up the memory for requests"};
  const auto from = there.begin.value_or(read.from);
  PESSOA_TRY(auto data, command.lists_aborted() ? log.read_with_aborted(from, read.limit, bytes_max)
                                                : log.read(from, read.limit, bytes_max));
  out.aborted = std::move(data.aborted);
  out.batches = std::move(data.data);
  out.next = data.next;
  out.cold = data.cold;
  out.all_have_records = data.all_have_records;
  return out;
}

} // namespace

protocol::fetch_input input_of(const fetch_command& command) {
  return {command.id,           command.from,      command.bytes_min,
          command.bytes_max,    command.deadline,  command.known_epoch,
          command.epoch_before, command.committed, command.locality.nearby};
}

// A fetch that has waited for `bytes_min` reads on into the next segments. Otherwise its consumer would wait
// again for each small segment, although the records are there.
result<fetched> read_for_consumer(const persistence::partition_log& log, const protocol::read_log& read,
                                  const fetch_command& command, offset cleaned_by_all) {
  PESSOA_TRY(auto out, read_segment(log, read, command, command.whole_batch));
  out.cleaned_by_all = cleaned_by_all;
  // After the read: compaction raises the marks before it replaces a segment.
  out.purged = log.marks().purged();
  const auto wanted = std::min(command.bytes_min, read.bytes_max);
  if (out.batches.empty() || out.batches.size() >= wanted || out.next >= read.limit) return out;
  std::vector<uint8_t> all(out.batches.view().begin(), out.batches.view().end());
  auto charges = std::make_shared<std::vector<std::shared_ptr<void>>>(1, out.charge);
  while (all.size() < wanted && out.next < read.limit && charges->size() < segments_max) {
    auto rest = read;
    rest.from = out.next;
    rest.bytes_max -= all.size();
    auto more = read_segment(log, rest, command, false);
    if (!more || more->batches.empty()) break; // the next fetch begins there, and reports an error
    all.insert(all.end(), more->batches.view().begin(), more->batches.view().end());
    charges->push_back(std::move(more->charge));
    for (const auto& range : more->aborted) // Kafka's clients need each range once
      if (std::ranges::count(out.aborted, range.marker, &aborted_range::marker) == 0)
        out.aborted.push_back(range);
    out.next = more->next;
    out.all_have_records = out.all_have_records && more->all_have_records;
  }
  out.batches = bytes::take(std::move(all));
  out.charge = std::move(charges);
  out.purged = log.marks().purged();
  return out;
}

fetched without_records(const persistence::partition_log& log, const fetch_command& command,
                        const protocol::fetch_nothing& offsets) {
  fetched out{{}, command.from, offsets.high_watermark, offsets.log_start, {}, {}, offsets.last_stable};
  out.read_replica = offsets.read_replica;
  out.end_max = offsets.end_max;
  out.purged = log.marks().purged();
  return out;
}

instant answer_time(const fetched& answer, instant began, environment& env) {
  if (!answer.cold) return began;
  const auto written = env.logs.cache->current_usage().written_bytes;
  return env.cold_reads.send_at({began, env.time->now(), answer.batches.size(), written});
}

} // namespace pessoa::actors

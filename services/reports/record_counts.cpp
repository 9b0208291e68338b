#include "services/reports/record_counts.hpp"

namespace pessoa::reports {

record_counts count_readable_records(const client::cluster& cluster, const client::partition_ranges& ranges,
                                     std::chrono::milliseconds patience,
                                     const std::map<std::string, std::string>& settings) {
  constexpr size_t all_bytes_max = 16U << 20U, record_overhead_bytes = 16;
  struct progress {
    int64_t position = 0;
    size_t bytes = 0;
  };
  record_counts counts;
  std::map<client::topic_partition, progress> read;
  client::partition_ranges unread;
  for (const auto& [at, range] : ranges) {
    counts[at] = {std::max<int64_t>(0, range.end - range.start), range.end <= range.start};
    if (range.end <= range.start) continue;
    read[at] = {range.start};
    unread[at] = range;
  }
  if (unread.empty()) return counts;
  const auto deadline = std::chrono::steady_clock::now() + patience;
  client::scan_options options{.deleted = client::on_deleted::skip, .is_cancelled = [deadline] {
                                 return std::chrono::steady_clock::now() > deadline;
                               }};
  for (const auto& [key, value] : settings)
    options.settings[key] = value;
  auto reader = client::scan::open(cluster, std::move(options));
  if (!reader || !reader->add(unread)) return counts;
  const auto bytes_max = std::min(counted_partition_bytes_max, all_bytes_max / unread.size());
  // After a failure, the partitions that are not done keep their upper bounds.
  (void)reader->visit([&](const auto& at, const client::received& record) {
    auto& count = counts.at(at);
    auto& [position, bytes] = read.at(at);
    if (!count.first_timestamp_ms) count.first_timestamp_ms = record.timestamp_ms;
    count.records -= record.offset - std::exchange(position, record.offset + 1);
    bytes += record_overhead_bytes + record.key.value_or("").size() + record.value.value_or("").size();
    return bytes <= bytes_max;
  });
  for (const auto& [at, each] : read) {
    const auto rest = ranges.at(at).end - each.position;
    if (!reader->is_done(at) || (each.bytes > bytes_max && rest > 0)) continue;
    counts.at(at).records -= rest;
    counts.at(at).is_exact = true;
  }
  return counts;
}

record_counts count_records(const client::cluster& cluster, const client::partition_ranges& ranges,
                            const std::map<std::string, std::string>& settings) {
  constexpr std::chrono::seconds patience{2};
  std::vector<client::topic_partition> filled;
  auto readable = ranges;
  for (auto& [at, range] : readable) {
    if (range.start < range.end) filled.push_back(at);
    range.end = range.start; // until it is known how far it can be read
  }
  if (filled.empty()) return count_readable_records(cluster, readable, patience);
  if (const auto reader = create_lone_consumer(cluster, settings))
    if (const auto logs = reader->offsets_of(filled))
      for (size_t i = 0; i < filled.size(); ++i) {
        const auto& whole = ranges.at(filled[i]);
        readable.at(filled[i]).end = std::clamp((*logs)[i].end, whole.start, whole.end);
      }
  auto counts = count_readable_records(cluster, readable, patience, settings);
  for (const auto& at : filled)
    if (const auto held_back = ranges.at(at).end - readable.at(at).end; held_back > 0) {
      counts.at(at).records += held_back;
      counts.at(at).is_exact = false;
    }
  return counts;
}

std::string count_as_text(int64_t records, bool is_exact) {
  return (is_exact || records == 0 ? "" : "<=") + std::to_string(records);
}

} // namespace pessoa::reports

#include "tools/cli/records/latest_records.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::cli {

void latest_records::add(const client::received& record) {
  if (!record.key) {
    ++without_key_;
    return;
  }
  auto topic = topics_.find(record.topic);
  if (topic == topics_.end()) topic = topics_.try_emplace(std::string{record.topic}).first;
  auto copy = record.to_record();
  topic->second[record.partition][std::move(*copy.key)] = {record.offset, record.timestamp_ms,
                                                           std::move(copy.value), std::move(copy.headers)};
}

void latest_records::for_each(const std::function<bool(const client::received&)>& visit) const {
  struct candidate {
    int32_t partition;
    std::string_view key;
    const version* of;
  };
  for (auto& [topic, partitions] : topics_) {
    std::vector<candidate> all;
    for (auto& [partition, keys] : partitions)
      for (auto& [key, newest] : keys)
        all.push_back({partition, key, &newest});
    // By key, the newest first.
    std::sort(all.begin(), all.end(), [](auto& a, auto& b) {
      return std::tie(a.key, b.of->timestamp_ms, b.partition)
             < std::tie(b.key, a.of->timestamp_ms, a.partition);
    });
    all.erase(std::unique(all.begin(), all.end(), [](auto& a, auto& b) { return a.key == b.key; }),
              all.end());
    std::sort(all.begin(), all.end(), [](auto& a, auto& b) {
      return std::tie(a.partition, a.of->offset) < std::tie(b.partition, b.of->offset);
    });
    for (auto& each : all) {
      if (!each.of->value) continue;
      client::received record{
          topic, each.partition, each.of->offset, each.of->timestamp_ms, each.key, *each.of->value, {}};
      for (auto& header : each.of->headers)
        record.headers.push_back({header.key, header.value});
      if (!visit(record)) return;
    }
  }
}

} // namespace pessoa::cli

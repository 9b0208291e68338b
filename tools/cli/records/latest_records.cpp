#include "tools/cli/records/latest_records.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::cli {

client::result<void> latest_records::add(const client::received& record) {
  if (!record.key) {
    ++without_key_;
    return {};
  }
  auto topic = topics_.find(record.topic);
  if (topic == topics_.end()) topic = topics_.try_emplace(std::string{record.topic}).first;
  auto copy = record.to_record();
  const auto scope = changelogs_.contains(topic->first) ? record.partition : 0;
  auto& newest = topic->second[scope][std::move(*copy.key)];
  newest.places.add(record.partition, record.value.has_value());
  if (newest.places.is_split())
    return client::split_key_error(client::key_scope::of_table(topic->first), record.key, newest.places);
  newest = {newest.places, record.offset, record.timestamp_ms, std::move(copy.value),
            std::move(copy.headers)};
  return {};
}

void latest_records::for_each(const std::function<bool(const client::received&)>& visit) const {
  for (const auto& [topic, scopes] : topics_) {
    std::vector<const by_key::value_type*> rows;
    for (const auto& [scope, keys] : scopes)
      for (const auto& entry : keys)
        if (entry.second.value) rows.push_back(&entry);
    std::ranges::sort(rows, {},
                      [](const auto* row) { return std::tie(row->second.places.first, row->second.offset); });
    for (const auto* row : rows) {
      const auto& [key, newest] = *row;
      client::received record{
          topic, newest.places.first, newest.offset, newest.timestamp_ms, key, newest.value, {}};
      for (const auto& header : newest.headers)
        record.headers.push_back({header.key, header.value});
      if (!visit(record)) return;
    }
  }
}

} // namespace pessoa::cli

#include "services/query/key_reader.hpp"

#include "client/worker/remedy.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::query {

std::optional<key_reader> key_reader::open(const client::cluster& cluster, const client::topic_info& topic,
                                           std::string key, std::optional<client::partition_ranges> ranges) {
  const auto setting = topic.config.find(std::string{index_keys_setting});
  if (setting == topic.config.end() || setting->second != "true") return std::nullopt;
  auto index = client::keyed_topic::open(cluster, topic.name);
  if (!index || index->id() != topic.id) return std::nullopt;
  auto first = index->history(key);
  if (!first) return std::nullopt;
  return key_reader{cluster, std::move(*index), topic, std::move(key), std::move(ranges), std::move(*first)};
}

bool key_reader::is_beyond_end(const client::keyed_record& record) const {
  return ranges_ && record.offset >= ranges_->at({topic_.name, record.partition}).end;
}

bool key_reader::has_last_version() const {
  const auto& records = page_.records;
  if (records.empty() || !is_beyond_end(records.back())) return !page_.has_more;
  return !is_beyond_end(records.front());
}

client::result<void> key_reader::read_batches(const batch_visitor& visit) {
  for (const auto& each : page_.records) {
    is_done_ = is_beyond_end(each);
    if (is_done_) return {};
    client::received record{topic_.name, each.partition, each.offset, each.timestamp_ms,
                            key_,        each.value,     {}};
    for (const auto& header : each.headers)
      record.headers.push_back({header.key, header.value});
    visit({&record, 1});
  }
  is_done_ = !page_.has_more;
  if (is_done_) return {};
  const auto from = page_.next;
  const client::topic_partition partition{topic_.name, page_.records.back().partition};
  PESSOA_TRY(page_, index_.history(key_, from));
  if (!page_.may_lack_records || client::is_compacted(topic_)) return {};
  // A scan passes over gaps too, and fails only if the log start overtakes it.
  PESSOA_TRY(const auto logs, client::find_readable_logs(cluster_, {partition}));
  if (logs.ranges.front().start > from)
    return client::with_remedy(ec::offset_out_of_range, "topic " + topic_.name + " has lost records",
                               "records were deleted before the query had read them: start it again");
  return {};
}

} // namespace pessoa::query

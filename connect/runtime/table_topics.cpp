#include "connect/runtime/table_topics.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"

#include <charconv>

namespace pessoa::connect {

namespace {

constexpr std::string_view partitions_prefix = "partitions/";

} // namespace

table_topics::table_topics(const positions& committed) {
  for (const auto& [key, value] : committed) {
    if (!key.starts_with(partitions_prefix)) continue;
    int32_t count = 0;
    std::from_chars(value.data(), value.data() + value.size(), count);
    if (count > 0) partitions_[key.substr(partitions_prefix.size())] = count;
  }
}

std::optional<std::string> table_topics::note_topic(const client::topic_info& topic, bool was_created_again,
                                                    position_changes& changes) {
  const auto present = static_cast<int32_t>(topic.partitions.size());
  auto& used = partitions_[topic.name];
  if (used == 0 || used > present || was_created_again) {
    used = present;
    changes[joined(partitions_prefix, topic.name)] = std::to_string(used);
  }
  if (was_created_again) changes[joined(refill_prefix, topic.name)] = topic.id;
  if (used == present) return std::nullopt;
  return joined(
      "topic ", topic.name, " has ", present, " partitions, and the connector keeps to the first ", used,
      " so that the changes of a row stay in order; to use all, delete the topic and create it again");
}

void table_topics::choose_partition(source_record& written) const {
  auto& record = written.record;
  if (record.partition || !record.key) return;
  if (const auto used = partitions_.find(written.topic); used != partitions_.end())
    record.partition = partition_of_key(as_bytes(*record.key), used->second).value();
}

} // namespace pessoa::connect

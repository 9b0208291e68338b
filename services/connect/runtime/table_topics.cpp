#include "services/connect/runtime/table_topics.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"

#include <charconv>

namespace pessoa::connect {

namespace {

constexpr std::string_view partitions_prefix = "partitions/", key_schema_prefix = "key-schema/";

std::map<std::string, int32_t> numbers_under(const positions& committed, std::string_view prefix) {
  std::map<std::string, int32_t> out;
  for (const auto& [key, value] : committed) {
    if (!key.starts_with(prefix)) continue;
    int32_t number = 0;
    std::from_chars(value.data(), value.data() + value.size(), number);
    if (number > 0) out[key.substr(prefix.size())] = number;
  }
  return out;
}

std::string name_key_schema(int32_t id) { return id == 0 ? "no schema" : joined("the schema id ", id); }

} // namespace

error needs_one_partition(const std::string& topic, const std::string& why, bool exists) {
  return blocked(
      joined("topic ", topic, " must have one partition, because ", why,
             ", and the changes of such a row would lose their order in several"),
      joined(exists ? "empty the topic's copies, and run " + command_for("topic delete", topic) + " and "
                    : "run ",
             command_for("topic create", topic, "-p 1 -c cleanup.policy=compact"),
             "; the source then fills it"));
}

table_topics::table_topics(const positions& committed)
    : partitions_(numbers_under(committed, partitions_prefix)),
      key_ids_(numbers_under(committed, key_schema_prefix)) {}

std::optional<std::string> table_topics::note_topic(const client::topic_info& topic, bool was_created_again,
                                                    position_changes& changes) {
  const auto present = static_cast<int32_t>(topic.partitions.size());
  auto& used = partitions_[topic.name];
  if (used == 0 || used > present || was_created_again) {
    used = present;
    changes[joined(partitions_prefix, topic.name)] = std::to_string(used);
  }
  if (was_created_again) changes[joined(refill_prefix, topic.name)] = topic.id;
  const auto growth = topic.config.find(std::string{more_partitions_setting});
  if (used == present && client::is_compacted(topic)
      && (growth == topic.config.end() || growth->second != "true"))
    fixed_.insert(topic.name);
  if (used == present) return std::nullopt;
  return joined(
      "topic ", topic.name, " has ", present, " partitions, and the connector keeps to the first ", used,
      " so that the changes of a row stay in order; to use all, delete the topic and create it again");
}

// The id is a part of the key. A sweep would delete the former keys, and a sink that decodes would delete the rows with them.
result<void> table_topics::note_key_schema(const std::string& topic, int32_t id, bool was_written,
                                           position_changes& changes) {
  auto& used = key_ids_[topic];
  if (used == id) return {};
  if (was_written)
    return blocked(joined("the keys of topic ", topic, " have ", name_key_schema(used),
                          ", and would now get ", name_key_schema(id), ", so that a row would have two keys"),
                   "undo the change of encode_keys or of its subject, and restart the worker; or empty the "
                   "topic's copies and delete the topic, which the source fills again");
  used = id;
  changes[joined(key_schema_prefix, topic)] = id == 0 ? std::nullopt : std::optional{std::to_string(id)};
  return {};
}

void table_topics::choose_partition(source_record& written) const {
  auto& record = written.record;
  if (record.partition || !record.key || fixed_.contains(written.topic)) return;
  if (const auto used = partitions_.find(written.topic); used != partitions_.end())
    record.partition = partition_of_key(as_bytes(*record.key), used->second).value();
}

} // namespace pessoa::connect

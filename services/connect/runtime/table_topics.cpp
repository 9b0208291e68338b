#include "services/connect/runtime/table_topics.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/runtime/definition.hpp"

#include <charconv>

namespace pessoa::connect {

namespace {

constexpr std::string_view partitions_prefix = "partitions/", key_schema_prefix = "key-schema/",
                           key_form_prefix = "key-form/";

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
      key_ids_(numbers_under(committed, key_schema_prefix)) {
  for (const auto& each : committed)
    if (each.first.starts_with(key_form_prefix)) key_forms_.insert(each);
}

std::string form_of_key(std::string_view key) {
  if (key.size() > 4 && key.front() == '\0') {
    uint32_t id = 0;
    for (const char byte : key.substr(1, 4))
      id = id << 8U | static_cast<uint8_t>(byte);
    return joined("the schema id ", id);
  }
  const auto parsed = json_io::try_parse<nlohmann::ordered_json>(key);
  if (!parsed.is_object()) return "no members";
  std::string out;
  for (const auto& [name, value] : parsed.items())
    out +=
        joined(out.empty() ? "the members " : ", ", pessoa::quoted(name), value.is_string() ? " (text)" : "");
  return out.empty() ? "no members" : out;
}

std::string key_form_position(const std::string& topic) { return joined(key_form_prefix, topic); }

void table_topics::expect_key_form(const std::string& topic, const std::string& form,
                                   position_changes& changes) {
  const auto key = key_form_position(topic);
  if (!form.empty())
    changes[key] = key_forms_[key] = form;
  else if (key_forms_.erase(key) > 0)
    changes[key] = std::nullopt;
}

result<void> table_topics::check_key_form(const std::string& connector, const source_record& written,
                                          position_changes& changes) {
  if (key_forms_.empty() || !written.record.key || !written.refusal.empty()) return {};
  const auto expected = key_forms_.find(key_form_position(written.topic));
  if (expected == key_forms_.end()) return {};
  if (const auto form = form_of_key(*written.record.key); form != expected->second)
    return blocked(joined("the keys of topic ", written.topic, " have ", expected->second,
                          ", and the source's now have ", form, ", so a row would have two keys"),
                   remedy_for_other_keys(connector, written.topic));
  expect_key_form(written.topic, "", changes);
  return {};
}

std::string remedy_for_other_keys(const std::string& connector, const std::string& topic) {
  return joined("go back to the former key; or stop the workers, delete the source's topics, as in ",
                cited(command_for("topic delete", topic, "--yes")),
                ", empty and reset their sinks, and run: ", reset_command(connector));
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

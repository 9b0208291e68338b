#include "services/connect/runtime/stored_state.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"

#include <nlohmann/json.hpp>

#include <set>

namespace pessoa::connect {

namespace {

using nlohmann::json;

constexpr std::string_view settings_key = "settings", opening_key = "open", written_key = "written",
                           status_prefix = "status/", position_prefix = "position/",
                           output_prefix = "output/";
constexpr int state_version = 1;

client::record versioned_record(std::string key, json value) {
  value["version"] = state_version;
  return {
      .key = std::move(key), .value = json_io::print(value, {.replaces_invalid_utf8 = true}), .partition = 0};
}

json settings_of(const definition& of) {
  return {{"type", of.type}, {"digest", of.digest}, {"topics", of.topics}};
}

task_status status_from(const json& value) {
  return {value.at("state").get<std::string>(), value.at("caughtUp").get<bool>(),
          value.at("error").get<std::string>(), value.at("remedy").get<std::string>(),
          value.at("errorTime").get<int64_t>(), value.at("gauges").get<std::map<std::string, int64_t>>()};
}

last_writes writes_from(const json& value) {
  last_writes out{value.at("id").get<std::string>(), {}};
  for (const auto& each : value.at("writes"))
    out.receipts[each.at(0).get<int32_t>()] = {each.at(1).get<int64_t>(), each.at(2).get<int32_t>(),
                                               each.at(3).get<int64_t>()};
  return out;
}

} // namespace

result<void> stored_state::apply(const client::received& record) {
  const auto key = record.key.value_or("");
  last_offset = record.offset;
  if (key.starts_with(position_prefix)) {
    std::string name{key.substr(position_prefix.size())};
    const bool is_of_select = name.starts_with(checked_select_prefix);
    if (is_of_select) name.erase(0, checked_select_prefix.size());
    auto& into = is_of_select ? checked_selects : positions;
    if (record.value)
      into.insert_or_assign(std::move(name), *record.value);
    else
      into.erase(name);
    return {};
  }
  const auto output = [&] {
    return std::pair{record.partition, std::string{key.substr(output_prefix.size())}};
  };
  if (!record.value && key.starts_with(output_prefix)) outputs.erase(output());
  if (!record.value) return {};
  const auto where =
      joined("topic ", record.topic, ", partition ", record.partition, ", offset ", record.offset);
  try {
    const auto value = json_io::parse<json>(*record.value);
    if (value.at("version").get<int>() > state_version)
      return client::with_remedy(ec::unsupported_version, where + " was written by a newer release",
                                 "upgrade this program");
    if (key.starts_with(status_prefix)) {
      tasks[std::string{key.substr(status_prefix.size())}] = {status_from(value), record.offset};
    } else if (key.starts_with(output_prefix)) {
      outputs[output()] = writes_from(value);
    } else if (key == written_key) {
      value.at("ids").get_to(written_ids);
      written_partition = record.partition;
      written_offset = record.offset;
    } else {
      value.at("type").get_to(type);
      value.at("digest").get_to(digest);
      value.at("topics").get_to(topics);
      if (key == settings_key) rules = value.value("rules", 0);
    }
    return {};
  } catch (const json::exception&) {
    return blocked(where + " does not belong to a connector", "choose another name for the connector");
  }
}

std::string stored_state::differences(const definition& from) const {
  std::map<std::string, uint32_t> differing;
  std::ranges::set_symmetric_difference(digest, from.digest, std::inserter(differing, differing.end()));
  std::string out;
  for (const auto& [key, checksum] : differing)
    out += (out.empty() ? "" : ", ") + key;
  return out;
}

std::string select_checksum(const definition& of) { return std::to_string(of.digest.at("select")); }

std::set<std::string> stored_state::checked_topics(const definition& of) const {
  std::set<std::string> out;
  for (const auto& [topic, checksum] : checked_selects)
    if (of.make_selection && checksum == select_checksum(of)) out.insert(topic);
  return out;
}

notes stored_state::warnings() const {
  notes out;
  for (const auto& topic : topics)
    if (const auto found = positions.find(joined(replacement_warning_prefix, topic));
        found != positions.end())
      out.push_back(found->second);
  return out;
}

bool is_connector_name(std::string_view name) {
  return name.size() <= connector_name_bytes_max && name.find('.') == name.npos
         && check_topic_name(name).ok();
}

client::record settings_record(const definition& of, int32_t rules) {
  auto value = settings_of(of);
  value["rules"] = rules;
  return versioned_record(std::string{settings_key}, std::move(value));
}

// Workers of release 0.3 read every unknown key as the settings.
client::record written_record(int32_t task, const definition& of,
                              const std::map<std::string, std::string>& ids) {
  auto value = settings_of(of);
  value["ids"] = ids;
  auto out = versioned_record(std::string{written_key}, std::move(value));
  out.partition = task;
  return out;
}

// It has the settings for the same reason.
client::record output_record(int32_t task, const definition& of, const std::string& topic,
                             const last_writes& writes) {
  auto value = settings_of(of);
  value["id"] = writes.topic_id;
  auto& all = value["writes"] = json::array();
  for (const auto& [partition, receipt] : writes.receipts)
    all.push_back(json::array({partition, receipt.offset, receipt.epoch, receipt.timestamp_ms}));
  auto out = versioned_record(joined(output_prefix, topic), std::move(value));
  out.partition = task;
  return out;
}

client::record output_tombstone(int32_t task, const std::string& topic) {
  return {.key = joined(output_prefix, topic), .partition = task};
}

client::record status_record(const std::string& task, const task_status& status) {
  return versioned_record(std::string{status_prefix} + task, {{"state", status.state},
                                                              {"caughtUp", status.caught_up},
                                                              {"error", status.error},
                                                              {"remedy", status.remedy},
                                                              {"errorTime", status.error_ms},
                                                              {"gauges", status.gauges}});
}

client::record position_record(int32_t task, const std::string& key,
                               const std::optional<std::string>& value) {
  return {.key = std::string{position_prefix} + key, .value = value, .partition = task};
}

bool is_settings_record(const client::received& record) { return record.key == settings_key; }

std::string_view position_key_of(const client::received& record) {
  const auto key = record.key.value_or("");
  return key.starts_with(position_prefix) ? key.substr(position_prefix.size()) : std::string_view{};
}

client::record opening_record(int32_t task) { return {.key = std::string{opening_key}, .partition = task}; }

} // namespace pessoa::connect

#include "services/streams/worker/topology_record.hpp"

#include "schema/base/json_io.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/column_tags.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::streams {

namespace {

using nlohmann::json;

constexpr std::string_view stages_key = "#stages";
// Earlier releases take it for a name that their topology lacks, and refuse to start with this text.
constexpr std::string_view provenance_key = "#provenance";
constexpr const char* provenance_definition =
    "dead letters of late records, which need a newer release: upgrade this program, and do not reset";
constexpr int record_version = 1;

client::record json_record(std::string key, json value) {
  value["version"] = record_version;
  return {
      .key = std::move(key), .value = json_io::print(value, {.replaces_invalid_utf8 = true}), .partition = 0};
}

} // namespace

topology_record topology_record::of(const plan& from, const std::vector<int32_t>& task_counts) {
  topology_record out;
  if (const auto tag = from.graph.tags.find(statement_tag); tag != from.graph.tags.end())
    out.statement = tag->second;
  if (const auto tag = from.graph.tags.find(types_tag); tag != from.graph.tags.end()) out.types = tag->second;
  for (const auto& [column, text] : tags_with_prefix(from.graph.tags, read_column_tag))
    out.read_columns.insert(column);
  for (const auto& part : from.names) {
    // As it will be read back, also if a tag is not UTF-8.
    const auto definition =
        json_io::parse<json>(json_io::print(json(part.definition), {.replaces_invalid_utf8 = true}));
    out.names[part.name] = {definition.get<std::string>(), task_counts[part.stage], {}};
  }
  for (const auto& each : from.stages) {
    auto& added = out.stages.emplace_back(recorded_stage{{}, each.outputs});
    for (const auto& input : each.inputs)
      added.inputs.push_back(input.topic);
  }
  return out;
}

result<void> topology_record::apply(const client::received& record) {
  const auto where =
      joined("topic ", record.topic, ", partition ", record.partition, ", offset ", record.offset);
  const std::string key{record.key.value_or("")};
  if (!record.value) {
    names.erase(key);
    return {};
  }
  try {
    const auto value = json_io::parse<json>(*record.value);
    if (value.at("version").get<int>() > record_version)
      return with_remedy(ec::unsupported_version, where + " was written by a newer release",
                         "upgrade this program");
    if (key == provenance_key) {
      allows_provenance = true;
      return {};
    }
    if (key != stages_key) {
      names[key] = {value.at("definition").get<std::string>(), value.at("partitions").get<int32_t>(),
                    value.at("topics").get<std::map<std::string, std::string>>()};
      return {};
    }
    input_ids = value.value("inputIds", std::map<std::string, std::string>{});
    statement = value.value("statement", std::string{});
    read_columns = value.value("readColumns", std::set<std::string>{});
    types = value.value("types", std::string{});
    table_outputs.clear();
    const auto outputs = value.value("tableOutputs", json::object());
    for (const auto& each : outputs.items())
      table_outputs[each.key()] = {each.value().at("id").get<std::string>(),
                                   each.value().at("partitions").get<int32_t>()};
    stages.clear();
    for (const auto& each : value.at("stages"))
      stages.push_back({each.at("inputs").get<std::vector<std::string>>(),
                        each.at("outputs").get<std::vector<std::string>>()});
    return {};
  } catch (const json::exception&) {
    return with_remedy(ec::invalid_config, where + " does not describe a stream application",
                       "choose another application id");
  }
}

std::vector<client::record> topology_record::changes_to(const topology_record& next) const {
  std::vector<client::record> out;
  if (next.allows_provenance && !allows_provenance)
    out.push_back(
        json_record(std::string{provenance_key},
                    {{"definition", provenance_definition}, {"partitions", 1}, {"topics", json::object()}}));
  for (const auto& [name, recorded] : names)
    if (!next.names.contains(name)) out.push_back({.key = name, .partition = 0});
  for (const auto& [name, wanted] : next.names)
    if (!names.contains(name) || names.at(name) != wanted)
      out.push_back(json_record(name, {{"definition", wanted.definition},
                                       {"partitions", wanted.partitions},
                                       {"topics", wanted.topic_ids}}));
  if (stages == next.stages && input_ids == next.input_ids && statement == next.statement
      && table_outputs == next.table_outputs && read_columns == next.read_columns && types == next.types)
    return out;
  auto list = json::array();
  for (const auto& each : next.stages)
    list.push_back({{"inputs", each.inputs}, {"outputs", each.outputs}});
  json value{{"stages", list}, {"inputIds", next.input_ids}};
  if (!next.statement.empty()) value["statement"] = next.statement;
  if (!next.read_columns.empty()) value["readColumns"] = next.read_columns;
  if (!next.types.empty()) value["types"] = next.types;
  for (const auto& [name, output] : next.table_outputs)
    value["tableOutputs"][name] = json{{"id", output.id}, {"partitions", output.partitions}};
  out.push_back(json_record(std::string{stages_key}, std::move(value)));
  return out;
}

result<void> topology_record::check_successor(const topology_record& next, const plan& of) const {
  std::string differences;
  for (const auto& [name, recorded] : names) {
    const auto wanted = next.names.find(name);
    const bool has_grown = wanted != next.names.end() && of.stages[of.find(name)->stage].has_rows
                           && wanted->second.definition == recorded.definition
                           && wanted->second.partitions > recorded.partitions;
    if (has_grown) continue;
    const auto now = wanted == next.names.end() ? "gone" : wanted->second.describe();
    if (now != recorded.describe() && !of.graph.forgotten.contains(name))
      differences += joined("\n  ", name, " was: ", recorded.describe(), "\n  ", name, " is:  ", now);
  }
  if (differences.empty()) return {};
  return application_error(ec::invalid_config,
                           "the topology does not fit the state that " + topology_topic(of.application())
                               + " records:" + differences,
                           error_reason::topology_changed, of.application());
}

} // namespace pessoa::streams

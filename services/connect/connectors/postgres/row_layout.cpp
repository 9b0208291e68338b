#include "services/connect/connectors/postgres/row_layout.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/postgres/column_types.hpp"
#include "services/formats/json_members.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr size_t identifier_bytes_max = 63;

// `object` is open: it lacks its closing brace.
void append_layout_member(std::string& object, std::string_view name, std::string_view json) {
  if (object.size() > 1) object += ',';
  append_json_string(object, name);
  (object += ':') += json;
}

// None if the value is no time, or the result is beyond the year 9999.
std::optional<std::string> later_time(std::string_view json, int64_t later_ms) {
  if (later_ms == 0 || json == "null") return std::string{json};
  const auto time = types::parse_calendar_time(formats::json_text(json));
  if (!time || time->micros + later_ms * types::micros_per_ms > types::time_micros_max) return std::nullopt;
  return '"' + types::format_rfc3339(time->micros + later_ms * types::micros_per_ms) + '"';
}

} // namespace

std::string advise_new_topic(const std::string& topic) {
  return "let its writer start over (a query: pessoa streams reset NAME --yes), and run "
         + command_for("topic delete", topic, "--yes");
}

bool is_usable_name(std::string_view name) {
  return !name.empty() && name.size() <= identifier_bytes_max && name.find_first_of("\t\n") == name.npos
         && printable_text(name) == name;
}

bool is_usable_column_name(std::string_view name) {
  constexpr std::string_view system_columns[] = {"cmax", "cmin", "ctid", "tableoid", "xmax", "xmin"};
  return is_usable_name(name) && std::ranges::count(system_columns, name) == 0;
}

result<row_layout> row_layout::make(const types::record_description& described) {
  row_layout out{.key = described.key, .is_open = described.is_open};
  for (const auto& each : described.columns) {
    const bool is_in_key = out.key && std::ranges::count(*out.key, each.name, &types::key_member::column) > 0;
    auto& added = out.columns.emplace_back(column{each.name,
                                                  type_for(each.type, is_in_key),
                                                  {},
                                                  each.is_nullable,
                                                  each.type.kind != types::data_kind::json,
                                                  each.default_json});
    if (std::ranges::all_of(each.type.labels, is_usable_name)) added.labels = each.type.labels;
  }
  for (size_t i = 0; out.key && i < out.key->size(); ++i) {
    auto& member = (*out.key)[i];
    if (!member.column.empty()) continue;
    member = {member.name, member.name};
    while (out.find(member.column) != nullptr)
      member.column.insert(0, "key_");
    out.columns.push_back({.name = member.column, .type = "text", .is_in_values = false});
  }
  for (const auto& each : out.columns)
    if (!is_usable_column_name(each.name))
      return blocked("no column of PostgreSQL can have the name " + pessoa::quoted(each.name),
                     joined("rename it, as with AS in the query; a name has 1 to ", identifier_bytes_max,
                            " bytes, no control characters, and is not that of a system column"));
  return out;
}

row_layout row_layout::of_copy(const table_description& source) {
  row_layout out{.copied_origin = source.origin};
  for (const auto& each : source.columns)
    out.columns.push_back({.name = each.name,
                           .type = each.type,
                           .is_nullable = !std::ranges::contains(source.key, each.name),
                           .has_known_type = true,
                           .fallback = each.fallback});
  if (!source.key.empty()) out.key.emplace();
  for (const auto& name : source.key)
    out.key->push_back({name, name});
  return out;
}

const row_layout::column* row_layout::find(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &column::name);
  return found == columns.end() ? nullptr : &*found;
}

std::vector<std::string> row_layout::key_columns() const {
  std::vector<std::string> out;
  for (const auto& member : *key)
    if (std::ranges::count(out, member.column) == 0) out.push_back(member.column);
  return out;
}

bool row_layout::is_key_nullable() const {
  return key && std::ranges::any_of(*key, [this](const auto& member) {
           return find(member.column)->is_nullable;
         });
}

std::optional<std::string> row_layout::key_as_columns(std::string_view record_key) const {
  const auto object =
      key && record_key.starts_with('{') ? formats::validate_json_object(record_key) : std::string_view{};
  if (!object || object->empty()) return std::nullopt;
  const auto members = formats::json_members(*object);
  if (members.size() != key->size()) return std::nullopt;
  std::string out = "{";
  for (const auto& described : *key) {
    const auto found = std::ranges::find(members, described.name, &formats::json_member::name);
    const auto value =
        found == members.end() ? std::nullopt : later_time(found->text, described.column_later_ms);
    if (!value) return std::nullopt;
    append_layout_member(out, described.column, *value);
  }
  return out + '}';
}

} // namespace pessoa::connect

#include "services/schemas/column_report.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/table.hpp"

namespace pessoa::schemas {

namespace {

program::json one_description_as_json(const topic_columns& found) {
  program::json out{{"source", found.is_from_registry ? "registry" : "published"},
                    {"publisher", found.publisher}};
  out.update(json_io::parse<program::json>(types::encode_description(found.description, true)));
  for (size_t i = 0; const auto& column : found.description.columns) {
    auto& shown = out["columns"][i++];
    shown["type_text"] = types::to_string(column.type);
    // JavaScript would round a large number.
    if (column.default_json) shown["default_text"] = *column.default_json;
  }
  return out;
}

std::string key_as_text(const std::vector<types::key_member>& key) {
  std::string out;
  for (const auto& [name, column, later_ms] : key) {
    out += (out.empty() ? "" : ", ") + name;
    if (column.empty())
      out += " (no column)";
    else if (later_ms != 0)
      out += joined(" (", later_ms, " ms before column ", column, ')');
    else if (column != name)
      out += " (column " + column + ")";
  }
  return key.empty() ? "empty: all records are versions of one row" : out;
}

std::string one_description_as_text(const topic_columns& found) {
  const auto& described = found.description;
  program::table rows{{"column", "type", "null", ""}};
  for (const auto& column : described.columns)
    rows.row({column.name, to_string(column.type), column.is_nullable ? "yes" : "no",
              column.default_json ? "default " + *column.default_json : ""});
  auto out = "described by " + printable(found.publisher) + "\n" + rows.text();
  if (described.has_envelope)
    out += "each record is a change event of Debezium, and readers get the row in it\n";
  if (described.is_open) out += "records may have further columns\n";
  if (described.key) out += "key: " + printable(key_as_text(*described.key)) + "\n";
  return out;
}

} // namespace

client::result<column_report> read_column_report(const client::cluster& cluster, const std::string& topic,
                                                 registry::schema_source* schemas) {
  column_report out;
  PESSOA_TRY(out.published, find_topic_columns(cluster, topic, nullptr));
  if (schemas == nullptr) return out;
  if (auto registered = find_schema_columns(*schemas, topic, out.published))
    out.registered = std::move(*registered);
  else
    out.schema_error = registered.error();
  return out;
}

std::string describe_schema_error(const column_report& report) {
  return "the topic's schema, if it has one, is not shown: " + client::to_string(report.schema_error.value());
}

program::json columns_as_json(const column_report& report) {
  if (report.empty()) return nullptr;
  auto out = one_description_as_json(report.registered ? *report.registered : *report.published);
  if (report.registered && report.published) out["published"] = one_description_as_json(*report.published);
  return out;
}

std::string columns_as_text(const column_report& report) {
  auto out = report.registered ? one_description_as_text(*report.registered) : "";
  if (report.registered && report.published)
    out += "\nthat schema takes precedence for readers that decode; for other readers, the topic is\n";
  return report.published ? out + one_description_as_text(*report.published) : out;
}

} // namespace pessoa::schemas

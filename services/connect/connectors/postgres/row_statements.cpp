#include "services/connect/connectors/postgres/row_statements.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "services/connect/connectors/postgres/rounding.hpp"
#include "services/formats/json_members.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

std::string given_value(size_t field) { return joined("given.c", field); }

// In the text format of COPY.
void append_copy_text(std::string& out, std::string_view text) {
  constexpr std::string_view special = "\\\t\n\r", letters = "\\tnr";
  const auto is_special = [](char c) { return c == '\\' || c == '\t' || c == '\n' || c == '\r'; };
  if (std::ranges::none_of(text, is_special)) {
    out += text;
    return;
  }
  for (const char c : text) {
    if (is_special(c)) out += '\\';
    out += is_special(c) ? letters[special.find(c)] : c;
  }
}

} // namespace

// JSON goes as text, which the server would otherwise decode and spell anew.
std::string row_statements::parameter() const {
  std::vector<std::string> names, text_names;
  for (const auto field : rows_.fields) {
    names.push_back(joined("\"c", field, "\":"));
    text_names.push_back(rows_.doubtful.contains(field) ? joined(",\"t", field, "\":") : "");
  }
  std::string out = "[";
  auto cell = rows_.cells.begin();
  for (size_t row = 0; row < rows_.records.size(); ++row) {
    out += '{';
    for (size_t i = 0; i < names.size(); ++i, ++cell) {
      if (cell->empty()) continue;
      if (out.back() != '{') out += ',';
      out += names[i];
      if (table_.columns[rows_.fields[i]].is_json() || *cell == "null")
        append_json_string(out, *cell);
      else
        out += *cell;
      if (!text_names[i].empty()) (out += text_names[i]) += *cell;
    }
    out += "},";
  }
  out.back() = ']';
  return out;
}

std::string row_statements::given_rows() const {
  if (rows_.fields.empty()) return "json_array_elements($1) WITH ORDINALITY AS given(element, place)";
  std::vector<std::string> definitions;
  std::string selected;
  for (const auto field : rows_.fields) {
    const auto& column = table_.columns[field];
    definitions.push_back(joined('c', field, ' ', column.is_json() ? "text" : column.type));
    selected += column.is_json() ? joined('c', field, "::", column.type, ", ") : joined('c', field, ", ");
    if (!rows_.doubtful.contains(field)) continue;
    definitions.push_back(joined('t', field, ' ', given_text_type(column)));
    selected += joined('t', field, ", ");
  }
  return joined("(SELECT ", selected, "ordinality AS place FROM ROWS FROM (json_to_recordset($1) AS (",
                program::join(definitions, ", "), ")) WITH ORDINALITY) AS given");
}

std::string row_statements::given_values() const {
  std::vector<std::string> values;
  values.reserve(rows_.fields.size());
  for (const auto field : rows_.fields)
    values.push_back(given_value(field));
  return program::join(values, ", ");
}

std::string row_statements::column_names() const {
  std::vector<std::string> names;
  names.reserve(rows_.fields.size());
  for (const auto field : rows_.fields)
    names.push_back(quote_identifier(table_.columns[field].name));
  return program::join(names, ", ");
}

std::string row_statements::is_exact(size_t field) const {
  return is_exact_sql(table_.columns[field], joined("given.t", field), given_value(field));
}

// IS NOT DISTINCT FROM would not use the index. A tombstone whose key would be rounded deletes nothing.
std::string row_statements::same_key() const {
  if (table_.key.empty()) return "true";
  std::vector<std::string> conditions;
  for (const auto field : table_.key) {
    const auto stored = "target." + quote_identifier(table_.columns[field].name);
    if (std::ranges::contains(rows_.null_key, field)) {
      conditions.push_back(stored + " IS NULL");
      continue;
    }
    conditions.push_back(joined(stored, " = ", given_value(field)));
    if (parser_.minds_spelling(field))
      conditions.push_back(joined("concat(", stored, R"() COLLATE "C" = concat()", given_value(field), ')'));
    if (rows_.doubtful.contains(field)) conditions.push_back(is_exact(field));
  }
  return program::join(conditions, " AND ");
}

std::string row_statements::upsert(const std::vector<size_t>& replaced, bool is_staged) const {
  std::vector<std::string> key, updates;
  std::string exact = "true", same_identity = "true";
  for (const auto field : rows_.doubtful)
    exact += " AND " + is_exact(field);
  auto sql = joined("INSERT INTO ", table_.name, " AS target (", column_names(),
                    ") OVERRIDING SYSTEM VALUE SELECT ", given_values(), " FROM ",
                    is_staged ? staging_table() + " AS given" : given_rows(), " WHERE ", exact);
  if (!table_.has_key()) return sql;
  for (size_t field = 0; field < table_.columns.size(); ++field) {
    const auto& column = table_.columns[field];
    const auto name = quote_identifier(column.name);
    const bool is_given = std::ranges::contains(rows_.fields, field);
    if ((!is_given && !std::ranges::contains(replaced, field)) || column.is_generated
        || (std::ranges::contains(table_.key, field) && !parser_.minds_spelling(field)))
      continue;
    if (!column.is_always_identity)
      updates.push_back(joined(name, " = excluded.", name));
    else if (is_given)
      same_identity += joined(" AND target.", name, " = excluded.", name);
  }
  key.reserve(table_.key.size());
  for (const auto field : table_.key)
    key.push_back(quote_identifier(table_.columns[field].name));
  return joined(sql, " ON CONFLICT (", key.empty() ? "(true)" : program::join(key, ", "), ") DO ",
                updates.empty()
                    ? "NOTHING"
                    : joined("UPDATE SET ", program::join(updates, ", "), " WHERE ", same_identity));
}

std::string row_statements::deletion() const {
  return joined("DELETE FROM ", table_.name, " AS target USING ", given_rows(), " WHERE ", same_key());
}

std::string row_statements::copy() const {
  return joined("COPY ", table_.name, " (", column_names(), ") FROM STDIN");
}

std::string row_statements::staged_columns() const {
  std::vector<std::string> definitions;
  definitions.reserve(rows_.fields.size());
  for (const auto field : rows_.fields)
    definitions.push_back(joined('c', field, ' ', table_.columns[field].type));
  return program::join(definitions, ", ");
}

// A transaction keeps the locks of each table that it has dropped, so its batches share one.
std::string row_statements::staging_table() const {
  return joined("pg_temp.pessoa_given_", crc32c(as_bytes(staged_columns())));
}

// Only a table that was truncated under the same savepoint is emptied in place by unstage().
std::string row_statements::stage() const {
  const auto table = staging_table();
  return joined("CREATE TEMPORARY TABLE IF NOT EXISTS ", table, " (", staged_columns(), ") ON COMMIT DROP; ",
                unstage(), "; COPY ", table, " FROM STDIN");
}

std::string row_statements::unstage() const { return "TRUNCATE " + staging_table(); }

std::optional<std::string> row_statements::copy_data() const {
  std::string out;
  for (auto cell = rows_.cells.begin(); cell != rows_.cells.end(); out.back() = '\n')
    for (const auto field : rows_.fields) {
      const auto json = *cell++;
      if (json.empty()) {
        out += "\\N";
      } else if (table_.columns[field].is_json()) {
        append_copy_text(out, json);
      } else if (json.starts_with('[') || json.starts_with('{')) {
        return std::nullopt;
      } else if (json.contains('\\')) {
        const auto text = formats::json_text(json);
        if (text.contains('\0')) return std::nullopt;
        append_copy_text(out, text);
      } else {
        out += json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
      }
      out += '\t';
    }
  return out;
}

} // namespace pessoa::connect

#include "connect/connectors/postgres/target_table.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "tools/common/formats/json_members.hpp"
#include "tools/common/formats/record_json.hpp"
#include "tools/common/program/values.hpp"

#include <algorithm>
#include <unordered_set>

namespace pessoa::connect {

namespace {

constexpr const char* target_query = R"(
  SELECT c.oid, n.nspname, c.relname, has_table_privilege(c.oid, 'INSERT'),
         has_table_privilege(c.oid, 'SELECT') AND has_table_privilege(c.oid, 'UPDATE') AND has_table_privilege(c.oid, 'DELETE'), current_user
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1) AND c.relkind IN ('r', 'p'))";

constexpr const char* target_columns_query = R"(
  SELECT attname, format_type(atttypid, atttypmod), attgenerated <> '',
         EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisprimary AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]))
  FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

error bad_row(std::string reason) { return {ec::invalid_record, std::move(reason)}; }

} // namespace

result<target_table> target_table::find(pg_connection& server, const std::string& name) {
  PESSOA_TRY(const auto found, server.query(target_query, {name}));
  if (found.size() == 0)
    return blocked("there is no table " + pessoa::quoted(name),
                   "create it, with a column for each field of the records");
  target_table out;
  out.schema_ = quote_identifier(found.view(0, 1));
  out.name_ = out.schema_ + '.' + quote_identifier(found.view(0, 2));
  PESSOA_TRY(const auto columns, server.query(target_columns_query, {found.text(0, 0)}));
  for (int i = 0; i < columns.size(); ++i) {
    if (columns.flag(i, 3)) out.key_.push_back(out.columns_.size());
    out.index_of_[columns.text(i, 0)] = out.columns_.size();
    out.columns_.push_back({columns.text(i, 0), columns.text(i, 1), columns.flag(i, 2)});
  }
  if (!found.flag(0, 3) || (out.has_key() && !found.flag(0, 4)))
    return blocked("the user may not change " + out.name_, "run: GRANT SELECT, INSERT, UPDATE, DELETE ON "
                                                               + out.name_ + " TO "
                                                               + quote_identifier(found.view(0, 5)));
  return out;
}

// A key that is no JSON object is the text of a primary key's only column.
result<std::string> target_table::key_object(const client::received& tombstone) const {
  if (!has_key()) return bad_row("it is a tombstone, and " + name_ + " has no primary key");
  if (!tombstone.key) return bad_row("it has neither a key nor a value");
  if (const auto object = cli::validate_json_object(*tombstone.key)) return std::string{*object};
  if (key_.size() > 1 || !is_utf8(*tombstone.key))
    return bad_row("its key is no JSON object with the primary key's columns");
  std::string out = "{";
  cli::append_json_string(out, columns_[key_.front()].name);
  out += ':';
  cli::append_json_string(out, *tombstone.key);
  return out + '}';
}

result<target_table::parsed_row> target_table::parse(const client::received& record) const {
  parsed_row out{.deletes = !record.value};
  if (record.value) {
    PESSOA_TRY(out.object, cli::validate_json_object(*record.value));
  } else {
    PESSOA_TRY(out.object, key_object(record));
  }
  std::vector<std::string_view> values(columns_.size());
  for (const auto& member : cli::json_members(out.object)) {
    const auto found = index_of_.find(member.name);
    if (found == index_of_.end()) return bad_row(name_ + " has no column " + pessoa::quoted(member.name));
    values[found->second] = member.text;
  }
  for (const auto index : key_) {
    if (values[index].empty())
      return bad_row("it lacks the primary key's column " + pessoa::quoted(columns_[index].name));
    out.key.append(values[index]).push_back(',');
  }
  for (size_t i = 0; i < values.size() && !out.deletes; ++i)
    if (!values[i].empty() && !columns_[i].is_generated) out.fields.push_back(i);
  if (!out.deletes && out.fields.empty()) return bad_row("it has no field to store");
  return out;
}

std::string target_table::upsert(const std::vector<size_t>& fields) const {
  std::vector<std::string> names, key, updates;
  for (const auto index : fields) {
    const auto& name = names.emplace_back(quote_identifier(columns_[index].name));
    if (std::ranges::find(key_, index) == key_.end()) updates.push_back(joined(name, " = excluded.", name));
  }
  const auto list = cli::join(names, ", ");
  auto sql = joined("INSERT INTO ", name_, " AS target (", list, ") OVERRIDING SYSTEM VALUE SELECT ", list,
                    " FROM json_populate_recordset(NULL::", name_, ", $1)");
  if (!has_key()) return sql;
  key.reserve(key_.size());
  for (const auto index : key_)
    key.push_back(quote_identifier(columns_[index].name));
  return joined(sql, " ON CONFLICT (", cli::join(key, ", "), ") DO ",
                updates.empty() ? "NOTHING" : "UPDATE SET ", cli::join(updates, ", "));
}

std::string target_table::deletion() const {
  std::vector<std::string> definitions, conditions;
  for (const auto index : key_) {
    const auto name = quote_identifier(columns_[index].name);
    definitions.push_back(joined(name, ' ', columns_[index].type));
    conditions.push_back(joined("target.", name, " = gone.", name));
  }
  return joined("DELETE FROM ", name_, " AS target USING json_to_recordset($1) AS gone(",
                cli::join(definitions, ", "), ") WHERE ", cli::join(conditions, " AND "));
}

std::vector<row_statement> target_table::statements_for(const std::vector<client::received>& records,
                                                        rejections& refused) const {
  std::vector<row_statement> out;
  std::vector<size_t> fields; // empty for a deletion
  std::unordered_set<std::string> keys;
  for (size_t i = 0; i < records.size(); ++i) {
    auto row = parse(records[i]);
    if (!row) {
      refused.push_back({i, row.error().message});
      continue;
    }
    const bool is_alike = !out.empty() && row->fields == fields;
    if (!is_alike || (has_key() && keys.contains(row->key))) {
      out.push_back({is_alike ? out.back().sql : row->deletes ? deletion() : upsert(row->fields), "["});
      fields = std::move(row->fields);
      keys = {};
    }
    if (has_key()) keys.insert(std::move(row->key));
    out.back().rows.append(row->object).push_back(',');
  }
  for (auto& statement : out)
    statement.rows.back() = ']';
  return out;
}

} // namespace pessoa::connect

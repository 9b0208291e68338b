#include "services/connect/connectors/postgres/row_writer.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/row_headers.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/json_members.hpp"
#include "services/formats/record_json.hpp"
#include "services/program/values.hpp"
#include "services/registry/record_codec.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <unordered_set>

namespace pessoa::connect {

namespace {

constexpr const char* undo_attempt = "ROLLBACK TO attempt; RELEASE attempt";

error bad_row(std::string reason) { return {ec::invalid_record, std::move(reason)}; }

// None: the fault is not known to lie in a row. Messages are translated, so the server's routine tells cases of one SQLSTATE apart.
std::optional<refusal::cause> cause_of(const std::string& state, const std::string& routine) {
  using cause = refusal::cause;
  if (routine == "exec_stmt_raise" || routine == "ExecWithCheckOptions")
    return cause::record; // a trigger; row security
  if (state == "23514" && routine == "ExecFindPartition") return cause::missing_partition;
  if (state == "23502") return cause::missing_value;
  if (state == "23505" || state == "23P01" || state == "23503" || state == "23001") return cause::other_rows;
  // Values; constraints; two keys that only the server finds equal; check options; limits of size; exceptions in triggers.
  constexpr std::string_view of_rows[] = {"22", "23", "21", "44",    "54000", "54001",
                                          "09", "20", "27", "38000", "P0"};
  if (std::ranges::any_of(of_rows, [&](auto prefix) { return state.starts_with(prefix); }))
    return cause::record;
  return std::nullopt;
}

bool holds_bytes(const target_table::column& column) {
  return column.base_type == "bytea" || column.base_type == "bytea[]";
}

// Appends a JSON value with its strings of base64 in the server's form, which would take them for text. False: one is no base64.
bool append_as_bytea(std::string& out, std::string_view value, int depth = 0) {
  constexpr int dimensions_max = 6;
  if (value.starts_with('[') && depth < dimensions_max) {
    out += '[';
    for (const auto element : formats::json_elements(value)) {
      if (out.back() != '[') out += ',';
      if (!append_as_bytea(out, element, depth + 1)) return false;
    }
    out += ']';
    return true;
  }
  const auto text = formats::json_text(value);
  if (value == "null" || text.starts_with("\\x") || text.starts_with('{')) {
    out += value;
    return value == "null" || value.starts_with('"');
  }
  const auto bytes = value.starts_with('"') ? parse_base64(text) : std::nullopt;
  if (!bytes) return false;
  out += R"("\\x)";
  for (const auto byte : as_bytes(*bytes))
    fmt::format_to(std::back_inserter(out), "{:02x}", byte);
  out += '"';
  return true;
}

// Equal for 1, "1.00" and 1.0. None for any other JSON than a plain number, with or without quotes.
std::optional<std::string> number_without_scale(std::string_view json) {
  auto text = json.starts_with('"') ? formats::json_text(json) : std::string{json};
  if (const auto parts = types::split_number(text); !parts || !parts->is_plain) return std::nullopt;
  if (text.find('.') != std::string::npos) text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

// Of two JSON values, as a column would read them.
bool is_same_value(std::string_view a, std::string_view b) {
  if (a == b || formats::json_text(a) == formats::json_text(b)) return true;
  const auto number = number_without_scale(a);
  return number && number == number_without_scale(b);
}

bool has_schema_id(const std::optional<std::string_view>& bytes) {
  return bytes && pessoa::registry::framed_id(*bytes);
}

// The server reads money by its lc_monetary, under which the same text can be another amount.
result<void> check_money(const target_table& table, size_t field, std::string_view value,
                         const client::received& record) {
  const auto& column = table.columns[field];
  const auto& format = column.money_format;
  if (format.empty() || value.empty() || value == "null") return {};
  const auto written = captured_row::header_of(record, captured_row::money_header);
  const bool misreads_point =
      number_without_scale(value) && value.find('.') != value.npos && format.find("7.8") == format.npos;
  if (written.empty() ? !misreads_point : written == format) return {};
  return bad_row(joined("column ", pessoa::quoted(column.name), " reads money in the form ", format,
                        ", and the record has the form ", written.empty() ? "-1234567.89" : written,
                        "; choose a locale with that form by ALTER ROLE ", table.user,
                        " SET lc_monetary, or give the column the type text"));
}

// `values` has the record's JSON for each column.
std::vector<size_t> find_json_nulls(const target_table& table, const std::vector<std::string_view>& values,
                                    const client::received& record) {
  std::vector<size_t> out;
  const auto names = captured_row::header_of(record, captured_row::json_nulls_header);
  for (size_t i = 0; !names.empty() && i < values.size(); ++i) {
    const auto& column = table.columns[i];
    if (values[i] != "null"
        || (column.base_type != "json" && column.base_type != "jsonb" && column.base_type != "text"))
      continue;
    std::string name;
    append_json_string(name, column.name);
    if (names.starts_with('[' + name) || names.find(',' + name) != names.npos) out.push_back(i);
  }
  return out;
}

std::string given_value(size_t field) { return joined("given.c", field); }

// SQL: whether the value `stored`, of a rounding type, means the same as `text`, from which it was read.
std::string keeps_value(std::string_view type, const std::string& text, const std::string& stored) {
  if (type == "varchar" || type == "name") return joined("length(", text, ") = length(", stored, "::text)");
  if (type == "money") {
    const auto digits = [](const std::string& amount) {
      return joined("btrim(regexp_replace(", amount, "::text, '[^0-9]', '', 'g'), '0')");
    };
    return joined(digits(text), " = ", digits(stored));
  }
  if (type == "float4" || type == "float8") {
    // Programs print a float with the fewest digits that identify it, or with a fixed number, or widen it first.
    const bool is_single = type == "float4";
    return joined("CASE WHEN ", text, " = ", stored, "::text OR ", text,
                  R"( !~ '^\s*[-+]?[0-9.]+([eE][-+]?[0-9]{1,3})?\s*$' THEN true ELSE )", text,
                  "::numeric IN (", stored, "::text::numeric, ", stored, "::numeric, to_char(", stored,
                  "::float8, '9.", std::string(is_single ? 8 : 16, '9'), "EEEE')::numeric)",
                  is_single ? joined(" OR ", text, "::float8 = ", stored, "::float8") : "", " END");
  }
  const auto exact_type = type == "date" ? "timestamp" : type == "timestamp" ? "timestamptz" : type;
  const auto is_equal = joined(text, "::", exact_type, " = ", stored);
  if (type == "numeric") return is_equal;
  // No type has a finer unit than the microsecond. Dates reach further than timestamps.
  return joined("CASE WHEN ", text, " = ", stored, "::text THEN true ELSE ", is_equal, " AND ", text,
                R"( !~* '[:t][0-9]+\.[0-9]{6}0*[1-9]|\.[0-9]{6}0*[1-9][0-9]*\s*s' END)");
}

} // namespace

bool lies_in_rows(const pg_connection& server) {
  return cause_of(server.error_state(), server.error_routine()).has_value();
}

row_writer::row_writer(pg_connection& server, const target_table& table, const record_knowledge& known,
                       rounding_check checks, record_parts decoded, topic_findings& findings,
                       batch_ending ending)
    : server_(server), table_(table), source_(known.source), layout_(known.layout),
      is_strict_(known.is_strict), is_described_(table.columns.size()), was_given_(table.columns.size()),
      checks_(checks), decoded_(is_strict_ ? record_parts{true, true} : decoded), findings_(findings),
      ending_(ending) {
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const auto& column = table.columns[i];
    const auto* described = layout_ ? layout_->find(column.name) : nullptr;
    is_described_[i] =
        source_ ? std::ranges::count(source_->columns, column.name, &table_description::column::name) > 0
                : is_strict_ && (described != nullptr || column.is_own);
    if (described != nullptr)
      completes_rows_ =
          completes_rows_ || (is_strict_ && described->default_json)
          || (table.follows_described_key && (!described->is_in_values || table.nullable_key.contains(i)));
  }
}

// -- records ---

// A key that is no JSON object is the text of a primary key's only column.
result<std::string> row_writer::key_object(const client::received& tombstone) const {
  if (!table_.has_key()) return bad_row("it is a tombstone, and " + table_.name + " has no primary key");
  if (!tombstone.key) return bad_row("it has neither a key nor a value");
  if (has_schema_id(tombstone.key)) return bad_row("its key has a schema id; set decode = true");
  if (auto described = table_.follows_described_key ? layout_->key_as_columns(*tombstone.key) : std::nullopt)
    return std::move(*described);
  if (table_.key.empty()) return bad_row("its key is not {}, which is that of the topic's only row");
  if (const auto object = formats::validate_json_object(*tombstone.key)) return std::string{*object};
  if (table_.key.size() > 1 || !is_utf8(*tombstone.key))
    return bad_row("its key is no JSON object with the primary key's columns");
  std::string out = "{";
  append_json_string(out, table_.columns[table_.key.front()].name);
  out += ':';
  append_json_string(out, *tombstone.key);
  return out + '}';
}

result<std::string> row_writer::with_hex_bytes(std::string object) const {
  if (std::ranges::none_of(table_.columns, holds_bytes)) return object;
  std::string out = "{";
  for (const auto& member : formats::json_members(object)) {
    if (out.size() > 1) out += ',';
    append_json_string(out, member.name);
    out += ':';
    const auto* column = table_.column_named(member.name);
    if (column == nullptr || !holds_bytes(*column))
      out += member.text;
    else if (!append_as_bytea(out, member.text))
      return bad_row("the value for the bytea column " + pessoa::quoted(member.name) + " is not base64");
  }
  return out + '}';
}

// A schema gives a number its own scale, and an aggregate of a stream normalises its keys. The row's tombstone will have the
// spelling of the record's key.
std::string row_writer::with_spelling_of_key(std::string object, const client::received& record) const {
  if (std::ranges::none_of(table_.key, [&](size_t field) { return minds_spelling(field); })) return object;
  const auto key = key_object(record);
  if (!key) return object;
  const auto key_members = formats::json_members(*key);
  const auto is_described_key = [this](const std::string& name) {
    return std::ranges::count(*layout_->key, name, &types::key_member::column) > 0;
  };
  std::string out = "{";
  for (const auto& member : formats::json_members(object)) {
    if (out.size() > 1) out += ',';
    append_json_string(out, member.name);
    const auto in_key = std::ranges::find(key_members, member.name, &formats::json_member::name);
    const auto* column = table_.column_named(member.name);
    const auto number = in_key != key_members.end() && column != nullptr && column->base_type == "numeric"
                            ? number_without_scale(in_key->text)
                            : std::nullopt;
    const bool is_same = is_strict_ ? in_key != key_members.end() && is_described_key(member.name)
                                    : number && number == number_without_scale(member.text);
    (out += ':') += is_same ? in_key->text : member.text;
  }
  return out + '}';
}

// A row is stored under the primary key in its value, and deleted under the one in its key. `values` has the record's JSON for
// each column. Returns the key's columns beyond the primary key.
std::vector<size_t> row_writer::inspect_key(const client::received& record,
                                            const std::vector<std::string_view>& values) {
  // Other keys may only choose a partition.
  if (source_ || !record.key || !(findings_.is_compacted || record.key->starts_with('{'))) return {};
  const auto key = key_object(record);
  if (!key) return {};
  std::vector<size_t> further;
  std::set<size_t> of_primary_key;
  std::string reshaped;
  for (const auto& member : formats::json_members(*key)) {
    const auto found = table_.index_of.find(member.name);
    if (found == table_.index_of.end() || values[found->second].empty()) continue;
    const auto field = found->second;
    const auto& column = table_.columns[field];
    if (std::ranges::count(table_.key, field) == 0) {
      if (!column.is_generated && std::ranges::count(further, field) == 0) further.push_back(field);
      continue;
    }
    of_primary_key.insert(field);
    // A schema can give bytes and times another form than the key has.
    const bool has_forms =
        holds_bytes(column) || column.rounding_type.starts_with("time") || column.rounding_type == "date";
    if (!has_forms && !is_same_value(member.text, values[field])) reshaped = column.name;
  }
  if (of_primary_key.size() < table_.key.size()) return {}; // its tombstone is a bad record
  if (findings_.reshaped_key.empty()) findings_.reshaped_key = reshaped;
  return further;
}

result<void> row_writer::refuse_reshaped_key() {
  if (!findings_.is_reshaped_by_select || findings_.reshaped_key.empty()) return {};
  const auto column = std::exchange(findings_.reshaped_key, {});
  return blocked(
      "select gives a record another " + quote_identifier(column)
          + " in its value than in its key, so a deletion would miss its row in " + table_.name
          + " or delete another",
      "leave the columns of the primary key unchanged; or compute the key in the same way: beside upper("
          + column + ") AS " + column + ", write upper(_key." + column
          + ") AS _key; or, if no row is to be deleted, write NULL AS _key FROM changes(topic)");
}

result<void> row_writer::check_key(const client::received& record) {
  return parse(record) ? refuse_reshaped_key() : result<void>{};
}

// The row, or a tombstone's key, as a JSON object that the server can read.
result<std::string> row_writer::row_object(const client::received& record) const {
  if (!record.value) {
    PESSOA_TRY(auto key, key_object(record));
    return decoded_.keys ? with_hex_bytes(std::move(key)) : key;
  }
  if (has_schema_id(record.value)) return bad_row("its value has a schema id; set decode = true");
  PESSOA_TRY(const auto given, formats::validate_json_object(*record.value));
  auto object =
      completes_rows_
          ? layout_->complete(given, table_.follows_described_key ? record.key : std::nullopt, is_strict_)
          : std::string{given};
  if (!decoded_.values) return object;
  return with_hex_bytes(with_spelling_of_key(std::move(object), record));
}

// A trigger may fill a primary key. In another index that does not take NULL, such rows would not meet.
result<void> row_writer::identify(parsed_row& row, const std::vector<std::string_view>& values) const {
  for (const auto field : table_.key) {
    if (values[field] == "null" && table_.nullable_key.contains(field))
      row.null_key.push_back(field);
    else if (values[field].empty()
             || (values[field] == "null" && !(table_.has_triggers && table_.is_key_primary)))
      return bad_row(joined(values[field].empty() ? "it lacks the " : "it has null for the ",
                            table_.is_key_primary ? "primary " : "", "key's column ",
                            pessoa::quoted(table_.columns[field].name)));
    row.key.append(values[field]).push_back(',');
  }
  return {};
}

result<row_writer::parsed_row> row_writer::parse(const client::received& record) {
  parsed_row out{.deletes = !record.value};
  PESSOA_TRY(out.object, row_object(record));
  const auto& columns = table_.columns;
  std::vector<std::string_view> values(columns.size());
  for (const auto& member : formats::json_members(out.object)) {
    if (const auto found = table_.index_of.find(member.name); found != table_.index_of.end())
      values[found->second] = member.text;
    else if (!source_ || !source_->former_columns.contains(member.name))
      return bad_row(table_.name + " has no column " + pessoa::quoted(member.name));
  }
  PESSOA_CHECK(identify(out, values));
  for (size_t i = 0; i < values.size(); ++i)
    PESSOA_CHECK(check_money(table_, i, values[i], record));
  out.json_nulls = find_json_nulls(table_, values, record);
  // A tombstone does not tell JSON's null from NULL.
  std::erase_if(out.json_nulls, [&out](size_t field) { return std::ranges::count(out.null_key, field) > 0; });
  out.further_key = inspect_key(record, values);
  if (out.deletes) {
    out.fields = table_.key;
    out.fields.insert(out.fields.end(), out.further_key.begin(), out.further_key.end());
  }
  // A described column that the record lacks, as one that was added later, is NULL in that row.
  for (size_t i = 0; i < values.size() && !out.deletes; ++i) {
    if (!values[i].empty()) was_given_[i] = true;
    if ((!values[i].empty() || is_described_[i]) && !columns[i].is_generated) out.fields.push_back(i);
  }
  if (out.fields.empty() && !out.deletes) return bad_row("it has no field to store");
  return out;
}

std::string row_writer::note_on_former_key(const client::received& record) const {
  if (!table_.follows_described_key || !record.key || layout_->key_as_columns(*record.key)) return {};
  return ". Its key is not the described one. If that has changed, skipping such records can keep deleted "
         "rows; instead "
         + advise_new_topic(std::string{record.topic});
}

// A statement ends where the operation, the fields or the places of NULL in the key change, or a key repeats.
std::vector<row_writer::statement> row_writer::statements_for(const std::vector<client::received>& records,
                                                              std::span<const size_t> chosen,
                                                              rejections& refused) {
  std::vector<statement> out;
  std::unordered_set<std::string> keys;
  for (const auto i : chosen) {
    auto row = parse(records[i]);
    if (!row) {
      refused.push_back({i, row.error().message + note_on_former_key(records[i])});
      continue;
    }
    if (out.empty() || row->deletes != out.back().deletes || row->fields != out.back().fields
        || row->further_key != out.back().further_key || row->null_key != out.back().null_key
        || keys.contains(row->key)) {
      out.push_back(
          {row->deletes, std::move(row->fields), std::move(row->further_key), std::move(row->null_key)});
      keys = {};
    }
    if (table_.has_key()) keys.insert(std::move(row->key));
    out.back().records.push_back(i);
    for (const auto field : row->json_nulls)
      out.back().json_nulls[field].push_back(std::to_string(out.back().records.size()));
    out.back().rows.append(row->object).push_back(',');
  }
  for (auto& each : out)
    each.rows.back() = ']';
  return out;
}

// -- SQL ---

bool row_writer::may_round(size_t field) const {
  return checks_ != rounding_check::none && !table_.columns[field].rounding_type.empty();
}

// Two spellings of a key are two keys of the topic, and the old one's tombstone can follow the new one's row.
bool row_writer::minds_spelling(size_t field) const {
  return (source_ || (is_strict_ && table_.follows_described_key)) && table_.columns[field].has_spellings;
}

// The relation `given`: cN for column N of the table, tN for its text if it may be rounded, and the row's place from 1 on.
std::string row_writer::given_rows(const statement& of) const {
  if (of.fields.empty()) return "json_array_elements($1) WITH ORDINALITY AS given(element, place)";
  std::vector<std::string> definitions, text_definitions;
  std::string aliases, text_aliases, selected;
  for (const auto field : of.fields) {
    const auto& column = table_.columns[field];
    const auto alias = joined('c', field);
    const auto nulls = of.json_nulls.find(field);
    const bool has_nulls = nulls != of.json_nulls.end();
    const auto& type = has_nulls ? column.base_type : column.type; // a domain may refuse NULL
    definitions.push_back(quote_identifier(column.name) + ' ' + type);
    aliases += alias + ", ";
    if (may_round(field)) {
      text_definitions.push_back(quote_identifier(column.name)
                                 + (column.rounding_type.ends_with("[]") ? " text[]" : " text"));
      text_aliases += joined('t', field, ", ");
    }
    if (has_nulls)
      selected += joined("(CASE WHEN place = ANY ('{", program::join(nulls->second, ","),
                         "}') THEN 'null' ELSE ", alias, " END)::", column.type, " AS ");
    selected += alias + ", ";
  }
  auto sets = joined("json_to_recordset($1) AS (", program::join(definitions, ", "), ')');
  if (!text_definitions.empty())
    sets += joined(", json_to_recordset($1) AS (", program::join(text_definitions, ", "), ')');
  const auto rows =
      joined("ROWS FROM (", sets, ") WITH ORDINALITY AS given(", aliases, text_aliases, "place)");
  return of.json_nulls.empty()
             ? rows
             : joined("(SELECT ", selected, text_aliases, "place FROM ", rows, ") AS given");
}

std::string row_writer::given_values(const statement& of) const {
  std::vector<std::string> values;
  for (const auto field : of.fields)
    values.push_back(given_value(field));
  return program::join(values, ", ");
}

std::string row_writer::is_exact(size_t field) const {
  const std::string_view type = table_.columns[field].rounding_type;
  const auto text = joined("given.t", field);
  if (!type.ends_with("[]"))
    return joined("coalesce(", keeps_value(type, text, given_value(field)), ", true)");
  return joined("(NOT EXISTS (SELECT FROM unnest(", text, ", ", given_value(field),
                ") AS element(t, c) WHERE NOT (",
                keeps_value(type.substr(0, type.size() - 2), "element.t", "element.c"), ")))");
}

// IS NOT DISTINCT FROM would not use the index.
std::string row_writer::same_key(const statement& of) const {
  if (table_.key.empty()) return "true";
  std::vector<std::string> conditions;
  for (const auto field : table_.key) {
    const auto stored = "target." + quote_identifier(table_.columns[field].name);
    if (std::ranges::count(of.null_key, field) > 0) {
      conditions.push_back(stored + " IS NULL");
      continue;
    }
    conditions.push_back(joined(stored, " = ", given_value(field)));
    if (minds_spelling(field))
      conditions.push_back(joined("concat(", stored, R"() COLLATE "C" = concat()", given_value(field), ')'));
    if (may_round(field) && checks_ == rounding_check::rows_and_deletions)
      conditions.push_back(is_exact(field));
  }
  return program::join(conditions, " AND ");
}

// It passes over rows that would be rounded, and updates that would change an identity column; they are missing from its count.
std::string row_writer::upsert(const statement& of) const {
  std::vector<std::string> names, key, updates;
  std::string exact = "true", same_identity = "true";
  for (const auto field : of.fields) {
    const auto& name = names.emplace_back(quote_identifier(table_.columns[field].name));
    if (may_round(field)) exact += " AND " + is_exact(field);
    if (std::ranges::count(table_.key, field) > 0 && !minds_spelling(field)) continue;
    if (table_.columns[field].is_always_identity)
      same_identity += " AND target." + name + " = excluded." + name;
    else
      updates.push_back(name + " = excluded." + name);
  }
  auto sql = joined("INSERT INTO ", table_.name, " AS target (", program::join(names, ", "),
                    ") OVERRIDING SYSTEM VALUE SELECT ", given_values(of), " FROM ", given_rows(of),
                    " WHERE ", exact);
  if (!table_.has_key()) return sql;
  for (const auto field : table_.key)
    key.push_back(quote_identifier(table_.columns[field].name));
  return joined(sql, " ON CONFLICT (", key.empty() ? "(true)" : program::join(key, ", "), ") DO ",
                updates.empty()
                    ? "NOTHING"
                    : joined("UPDATE SET ", program::join(updates, ", "), " WHERE ", same_identity));
}

std::string row_writer::deletion(const statement& of) const {
  return joined("DELETE FROM ", table_.name, " AS target USING ", given_rows(of), " WHERE ", same_key(of));
}

// -- rows that a statement is about to change ---

// Records of two keys come in any order, so the tombstone of one could delete the row of the other. NULL, a default or a trigger
// may explain a stored value too, and a topic that is not compacted may never have a tombstone: these are only findings.
result<rejections> row_writer::find_other_key(const statement& next) {
  if (next.further_key.empty()) return rejections{};
  const bool may_refuse = !table_.has_triggers && (next.deletes || findings_.is_compacted);
  std::vector<std::string> names, stored, given;
  std::string is_certain = "false";
  for (const auto field : next.further_key) {
    stored.push_back("target." + names.emplace_back(quote_identifier(table_.columns[field].name)));
    given.push_back(given_value(field));
    if (may_refuse && !table_.columns[field].has_default)
      is_certain += joined(" OR (", stored.back(), "::text IS NOT NULL AND ", stored.back(),
                           R"(::text COLLATE "C" IS DISTINCT FROM )", given.back(), "::text)");
  }
  const auto in_table = joined("ROW(", program::join(stored, ", "), ")::text");
  const auto in_record = joined("ROW(", program::join(given, ", "), ")::text");
  PESSOA_TRY(
      const auto found,
      server_.query(joined("SELECT place, ", in_record, ", ", in_table, ", ", is_certain, " FROM ",
                           table_.name, " AS target, ", given_rows(next), " WHERE ", same_key(next), " AND ",
                           in_table, R"( COLLATE "C" <> )", in_record, " ORDER BY 4 DESC, 1 LIMIT 1"),
                    {next.rows}));
  if (found.size() == 0) return rejections{};
  if (!found.flag(0, 3)) {
    findings_.further_key = program::join(names, ", ");
    return rejections{};
  }
  cause_ = refusal::cause::other_key;
  cause_columns_ = program::join(names, ", ");
  return rejections{{next.records.at(static_cast<size_t>(found.number(0, 0) - 1)),
                     joined("two keys of the topic meet in one row: the record has ", cause_columns_, " = ",
                            pessoa::quoted(found.view(0, 1)), ", and the row with its primary key has ",
                            pessoa::quoted(found.view(0, 2)))}};
}

// Compaction keeps only a key's last record, so the result depends on when it runs. A default may explain the value of a column
// that no record has had.
result<void> row_writer::note_kept_column(const statement& next) {
  if (source_ || next.deletes || !table_.has_key() || !findings_.is_compacted
      || !findings_.kept_column.empty())
    return {};
  std::string cases;
  for (size_t field = 0; field < table_.columns.size(); ++field)
    if (const auto& column = table_.columns[field];
        std::ranges::count(next.fields, field) == 0 && !column.is_generated
        && (!column.has_default || findings_.seen_fields.contains(column.name)))
      cases += joined(" WHEN num_nonnulls(target.", quote_identifier(column.name), ") > 0 THEN ", field);
  if (cases.empty()) return {};
  PESSOA_TRY(const auto found,
             server_.query(joined("SELECT coalesce(max(CASE", cases, " END), -1) FROM ", table_.name,
                                  " AS target, ", given_rows(next), " WHERE ", same_key(next)),
                           {next.rows}));
  if (const auto field = found.number(0, 0); field >= 0)
    findings_.kept_column = table_.columns.at(static_cast<size_t>(field)).name;
  return {};
}

// -- rows that a statement has passed over ---

result<rejections> row_writer::find_rounded(const statement& done) {
  std::map<size_t, std::string> reasons;
  for (const auto field : done.fields) {
    if (!may_round(field)) continue;
    PESSOA_TRY(const auto rows,
               server_.query(joined("SELECT place, given.t", field, ", ", given_value(field), " FROM ",
                                    given_rows(done), " WHERE NOT ", is_exact(field)),
                             {done.rows}));
    for (int i = 0; i < rows.size(); ++i)
      reasons.emplace(done.records.at(static_cast<size_t>(rows.number(i, 0) - 1)),
                      joined("column ", pessoa::quoted(table_.columns[field].name), " would store ",
                             pessoa::quoted(rows.view(i, 1)), " as ", pessoa::quoted(rows.view(i, 2))));
  }
  rejections out;
  for (auto& [index, reason] : reasons)
    out.push_back({index, std::move(reason)});
  if (!out.empty()) cause_ = refusal::cause::rounding;
  return out;
}

// A row is also passed over if it is there already, or if a trigger has moved it to a child table.
result<rejections> row_writer::find_unwritten(const statement& done) {
  if (auto rounded = find_rounded(done); !rounded || !rounded->empty()) return rounded;
  auto reason = "a trigger or a rule of " + table_.name + " has discarded it";
  if (!table_.has_key()) return table_.has_child_tables ? rejections{} : rejections{{std::nullopt, reason}};
  std::vector<std::string> stored;
  for (const auto field : done.fields) {
    const auto& column = table_.columns[field];
    stored.push_back("target." + quote_identifier(column.name));
    if (column.is_always_identity && std::ranges::count(table_.key, field) == 0)
      reason = joined("it would change the identity column ", pessoa::quoted(column.name), ", or ", reason);
  }
  PESSOA_TRY(
      const auto missing,
      server_.query(joined("SELECT FROM ", given_rows(done), " WHERE NOT EXISTS (SELECT FROM ", table_.name,
                           " AS target WHERE ", same_key(done), " AND ROW(", program::join(stored, ", "),
                           ")::text = ROW(", given_values(done), ")::text) LIMIT 1"),
                    {done.rows}));
  return missing.size() == 0 ? rejections{} : rejections{{std::nullopt, reason}};
}

// A tombstone for a row that is not there has done its work, unless the user cannot see all rows.
result<rejections> row_writer::find_undeleted(const statement& done) {
  PESSOA_TRY(const auto found, server_.query(joined("SELECT EXISTS (SELECT FROM ", table_.name,
                                                    " AS target, ", given_rows(done), " WHERE ",
                                                    same_key(done), "), row_security_active($2::text)"),
                                             {done.rows, table_.name}));
  if (found.flag(0, 0))
    return rejections{{std::nullopt, "a trigger, a rule or row security of " + table_.name
                                         + " has kept the row that it deletes"}};
  if (!found.flag(0, 1)) return rejections{};
  PESSOA_TRY(
      const auto sees_all,
      server_.query(
          joined("SELECT (SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND "
                 "bool_and(polpermissive OR pg_get_expr(polqual, polrelid) = 'true') FROM ",
                 own_policies, " AND polcmd IN ('*', 'r')) FROM pg_class c WHERE c.oid = to_regclass($1)"),
          {table_.name}));
  if (sees_all.flag(0, 0)) return rejections{};
  return rejections{{std::nullopt, "it deletes no row, and row security of " + table_.name
                                       + " may hide that row from the user"}};
}

// -- storing ---

result<rejections> row_writer::execute(const statement& next) {
  if (auto met = find_other_key(next); !met || !met->empty()) return met;
  PESSOA_CHECK(note_kept_column(next));
  PESSOA_TRY(const auto done, server_.query(next.deletes ? deletion(next) : upsert(next), {next.rows}));
  if (done.affected() >= next.records.size()) return rejections{};
  return next.deletes ? find_undeleted(next) : find_unwritten(next);
}

// The SQLSTATE with which the columns' types refuse a value; empty if they take all.
result<std::string> row_writer::conversion_failure(const statement& of) {
  const auto convert = "SELECT count(*) FROM " + given_rows(of);
  PESSOA_CHECK(server_.query("SAVEPOINT attempt"));
  const auto converted = server_.query(convert, {of.rows});
  auto state = converted ? std::string{} : server_.error_state();
  if (!converted && converted.error().code == ec::disconnected && state != "XX000") return converted.error();
  PESSOA_CHECK(server_.query(undo_attempt));
  if (!converted) PESSOA_CHECK(server_.query(convert, {"[]"}));
  return state;
}

// Runs `undo`, which must leave a transaction open if there is a statement.
result<refusal> row_writer::judge(const error& failure, const statement* of, const char* undo) {
  const auto state = server_.error_state();
  auto cause = cause_of(state, server_.error_routine());
  refusal out{{{std::nullopt, failure.message}}, {}, server_.error_column()};
  if (failure.code == ec::disconnected && state != "XX000") return failure;
  PESSOA_CHECK(server_.query(undo));
  // The input functions of some types, such as tsquery and those of extensions, report a wrong value with any SQLSTATE.
  if (!cause && of != nullptr && !state.empty()) {
    PESSOA_TRY(const auto unconverted, conversion_failure(*of));
    if (unconverted == state) cause = refusal::cause::record;
  }
  if (!cause) return failure;
  out.is = *cause;
  return out;
}

result<refusal> row_writer::store(const std::vector<client::received>& records,
                                  const std::set<size_t>& left_out) {
  std::vector<size_t> chosen;
  for (size_t i = 0; i < records.size(); ++i)
    if (!left_out.contains(i)) chosen.push_back(i);
  rejections refused;
  const auto statements = statements_for(records, chosen, refused);
  PESSOA_CHECK(refuse_reshaped_key());
  for (size_t field = 0; field < was_given_.size(); ++field)
    if (was_given_[field]) findings_.seen_fields.insert(table_.columns[field].name);
  for (auto next = statements.begin(); next != statements.end() && refused.empty(); ++next) {
    auto passed_over = execute(*next);
    if (!passed_over) {
      PESSOA_TRY(auto why, judge(passed_over.error(), &*next, ending_.undo_and_stay));
      PESSOA_CHECK(server_.query(ending_.undo));
      return why;
    }
    refused = std::move(*passed_over);
  }
  // Deferred constraints fail here.
  if (const auto ended = server_.query(refused.empty() ? ending_.keep : ending_.undo); !ended)
    return judge(ended.error(), nullptr, ending_.undo);
  return refusal{std::move(refused), cause_, cause_columns_};
}

// -- records that a copy can do without ---

// False: one was refused, and none has had an effect.
result<bool> row_writer::try_records(const std::vector<client::received>& records,
                                     std::span<const size_t> chosen) {
  rejections refused;
  const auto statements = statements_for(records, chosen, refused);
  if (!refused.empty()) return false;
  PESSOA_CHECK(server_.query("SAVEPOINT attempt"));
  for (const auto& each : statements) {
    const auto passed_over = execute(each);
    if (passed_over && passed_over->empty()) continue;
    if (passed_over) PESSOA_CHECK(server_.query(undo_attempt));
    if (!passed_over) PESSOA_CHECK(judge(passed_over.error(), &each, undo_attempt));
    return false;
  }
  PESSOA_CHECK(server_.query("RELEASE attempt"));
  return true;
}

result<bool> row_writer::has_impossible_key(const std::vector<client::received>& records, size_t index) {
  rejections refused;
  const auto statements = statements_for(records, {&index, 1}, refused);
  if (statements.empty() || !statements.front().deletes) return false;
  PESSOA_TRY(const auto state, conversion_failure(statements.front()));
  return !state.empty();
}

// False: it has met a refused record that is needed.
result<bool> row_writer::sift(const std::vector<client::received>& records, std::span<const size_t> chosen,
                              const std::set<size_t>& superseded, std::set<size_t>& dispensable) {
  PESSOA_TRY(const bool is_taken, try_records(records, chosen));
  if (is_taken) return true;
  if (chosen.size() > 1) {
    PESSOA_TRY(const bool goes_on, sift(records, chosen.first(chosen.size() / 2), superseded, dispensable));
    if (!goes_on) return false;
    return sift(records, chosen.subspan(chosen.size() / 2), superseded, dispensable);
  }
  if (!superseded.contains(chosen.front())) {
    PESSOA_TRY(const bool is_impossible, has_impossible_key(records, chosen.front()));
    if (!is_impossible) return false;
  }
  dispensable.insert(chosen.front());
  return true;
}

result<std::set<size_t>> row_writer::find_dispensable(const std::vector<client::received>& records,
                                                      const std::set<size_t>& superseded) {
  std::vector<size_t> all(records.size());
  std::iota(all.begin(), all.end(), size_t{0});
  std::set<size_t> dispensable;
  if (ending_.checks_constraints) PESSOA_CHECK(server_.query("SET CONSTRAINTS ALL IMMEDIATE"));
  PESSOA_CHECK(sift(records, all, superseded, dispensable));
  PESSOA_CHECK(server_.query(ending_.undo));
  return dispensable;
}

} // namespace pessoa::connect

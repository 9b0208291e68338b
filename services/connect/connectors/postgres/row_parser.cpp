#include "services/connect/connectors/postgres/row_parser.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "schema/row_headers.hpp"
#include "services/connect/connectors/postgres/rounding.hpp"
#include "services/formats/json_members.hpp"
#include "services/registry/record_codec.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <unordered_map>

namespace pessoa::connect {

namespace {

constexpr std::string_view json_spaces = " \t\r\n";

error bad_row(std::string reason) { return {ec::invalid_record, std::move(reason)}; }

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
  out += R"("\\x)" + to_hex(*bytes) + '"';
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

// Of two JSON values, as the column would read them. Times and bytes in a form that only the server knows count as equal.
bool is_same_value(const target_table::column& column, std::string_view a, std::string_view b) {
  if (a == b) return true;
  const auto first = formats::json_text(a), second = formats::json_text(b);
  if (first == second) return true;
  if (holds_bytes(column))
    return !first.starts_with("\\x") || !second.starts_with("\\x") || lower_case(first) == lower_case(second);
  if (column.rounding_type.starts_with("time") || column.rounding_type == "date") {
    const auto one = types::parse_calendar_time(first), other = types::parse_calendar_time(second);
    return !one || !other || one->micros == other->micros;
  }
  if (column.base_type == "uuid" || column.base_type == "citext")
    return lower_case(first) == lower_case(second);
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

// A tombstone cannot tell JSON's null from NULL, so a key that takes NULL has none.
bool is_json_null(const target_table& table, size_t field, const client::received& record) {
  const auto names = captured_row::header_of(record, captured_row::json_nulls_header);
  const auto& column = table.columns[field];
  if (names.empty() || (!column.is_json() && column.base_type != "text")
      || table.nullable_key.contains(field))
    return false;
  std::string name;
  append_json_string(name, column.name);
  return names.starts_with('[' + name) || names.contains(',' + name);
}

// `member` lies within `object`.
std::string_view with_its_spaces(std::string_view member, std::string_view object) {
  const auto start = static_cast<size_t>(member.data() - object.data());
  const auto first = object.find_last_not_of(json_spaces, start - 1) + 1;
  return object.substr(first, object.find_first_not_of(json_spaces, start + member.size()) - first);
}

} // namespace

row_parser::row_parser(const target_table& table, const record_knowledge& known, const row_rules& rules)
    : table_(table), known_(known), rules_(rules), is_always_written_(table.columns.size()),
      was_given_(table.columns.size()) {
  // A described column that a record lacks, as one that was added later, is NULL in that row.
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const auto& column = table.columns[i];
    is_always_written_[i] =
        known.source
            ? std::ranges::contains(known.source->columns, column.name, &table_description::column::name)
            : known.layout && (known.layout->find(column.name) != nullptr || column.is_own)
                  && !column.has_default && !rules.updates_partially;
  }
  needs_keys_ =
      table.has_key()
      && (!known.source || (rules.decoded.values && std::ranges::any_of(table.key, [this](size_t field) {
                              return minds_spelling(field);
                            })));
}

bool row_parser::minds_spelling(size_t field) const {
  return (known_.source || table_.follows_described_key) && table_.columns[field].has_spellings;
}

// -- one record ---

// A key that is no JSON object is the text of a primary key's only column.
result<std::string_view> row_parser::key_object(const client::received& record) {
  if (!table_.has_key()) return bad_row("it is a tombstone, and " + table_.name + " has no primary key");
  if (!record.key) return bad_row("it has neither a key nor a value");
  if (has_schema_id(record.key)) return bad_row("its key has a schema id; set decode = true");
  if (auto described =
          table_.follows_described_key ? known_.layout->key_as_columns(*record.key) : std::nullopt) {
    has_described_key_ = true;
    return keep(std::move(*described));
  }
  if (table_.key.empty()) return bad_row("its key is not {}, which is that of the topic's only row");
  if (record.key->contains('{'))
    if (const auto object = formats::validate_json_object(*record.key)) return *object;
  if (table_.key.size() > 1 || !is_utf8(*record.key))
    return bad_row("its key is no JSON object with the primary key's columns");
  std::string out = "{";
  append_json_string(out, table_.columns[table_.key.front()].name);
  out += ':';
  append_json_string(out, *record.key);
  return keep(out + '}');
}

result<void> row_parser::read_key(const client::received& record) {
  key_.assign(table_.columns.size(), {});
  further_member_.clear();
  PESSOA_TRY(const auto object, key_object(record));
  for (auto& member : formats::json_members(object)) {
    const auto found = table_.index_of.find(member.name);
    if (found != table_.index_of.end() && std::ranges::contains(table_.key, found->second))
      key_[found->second] = member.text;
    else if (!known_.source || !known_.is_dropped(member.name))
      further_member_ = std::move(member.name);
  }
  return convert_bytes(key_, rules_.decoded.keys);
}

// The spaces around a value of json are its own only in the records of the PostgreSQL source, which adds none.
result<void> row_parser::read_value(const client::received& record) {
  if (has_schema_id(record.value)) return bad_row("its value has a schema id; set decode = true");
  PESSOA_TRY(const auto object, formats::validate_json_object(*record.value));
  const auto& columns = table_.columns;
  values_.assign(columns.size(), {});
  size_t next = 0; // members mostly come in the order of their columns
  for (const auto& member : formats::json_members(object)) {
    if (next >= columns.size() || columns[next].name != member.name) {
      const auto found = table_.index_of.find(member.name);
      if (found == table_.index_of.end() && known_.is_dropped(member.name)) continue;
      if (found == table_.index_of.end())
        return bad_row(table_.name + " has no column " + pessoa::quoted(member.name));
      next = found->second;
    }
    const auto field = next++;
    if (!is_always_written_[field] && known_.is_dropped(member.name)) continue;
    const bool has_own_spaces =
        columns[field].base_type == "json" && !captured_row::header_of(record, "op").empty();
    values_[field] = has_own_spaces ? with_its_spaces(member.text, object) : member.text;
  }
  if (known_.layout && !rules_.updates_partially)
    for (const auto& each : known_.layout->columns)
      if (const auto found = each.default_json ? table_.index_of.find(each.name) : table_.index_of.end();
          found != table_.index_of.end() && values_[found->second].empty())
        values_[found->second] = *each.default_json;
  return convert_bytes(values_, rules_.decoded.values);
}

result<void> row_parser::convert_bytes(cells& row, bool is_decoded) {
  for (size_t field = 0; field < row.size(); ++field) {
    const auto& column = table_.columns[field];
    if (row[field].empty() || !holds_bytes(column)) continue;
    const auto* described = known_.layout ? known_.layout->find(column.name) : nullptr;
    if (!is_decoded && (described == nullptr || !described->type.starts_with("bytea"))) continue;
    std::string converted;
    if (!append_as_bytea(converted, row[field]))
      return bad_row("the value for the bytea column " + pessoa::quoted(column.name) + " is not base64");
    row[field] = keep(std::move(converted));
  }
  return {};
}

error row_parser::other_key(const client::received& record, const std::string& difference) const {
  const auto origin = joined("the record at topic ", record.topic, ", partition ", record.partition,
                             ", offset ", record.offset);
  const char* for_versions =
      "; or, if no row is to be deleted, write NULL AS _key FROM changes(topic) in select";
  if (difference.empty())
    return blocked(joined("the key of ", origin, " has ", pessoa::quoted(further_member_),
                          ", which the primary key of ", table_.name,
                          " lacks, so the tombstone of one key could delete the row of another"),
                   joined("add ", quote_identifier(further_member_),
                          " to the primary key, or leave that out of the records' keys, as with max() "
                          "instead of GROUP BY in a query",
                          for_versions));
  const auto harm = joined(" in its value than in its key, so a deletion would miss its row in ", table_.name,
                           " or delete another");
  if (!rules_.is_reshaped_by_select)
    return blocked(
        joined(origin, " has another ", quote_identifier(difference), harm),
        joined("give both the same value, as by grouping by the selected expression", for_versions));
  return blocked(
      joined("select gives a record another ", quote_identifier(difference), harm),
      joined(
          "leave the columns of the primary key unchanged; or compute the key in the same way: beside upper(",
          difference, ") AS ", difference, ", write upper(_key.", difference,
          ") AS _key; or, if no row is to be deleted, write NULL AS _key FROM changes(topic)"));
}

// A row is stored under the primary key in its value, and deleted under the one in its key. The latter's spelling counts, since a
// schema gives a number its own scale, and an aggregate of a stream normalises its keys.
result<void> row_parser::merge_key(const client::received& record) {
  // Other keys may only choose a partition. So may one that lacks a column, whose tombstone is a bad record.
  if (!needs_keys_ || !record.key || !(known_.is_table || record.key->starts_with('{')) || !read_key(record)
      || std::ranges::any_of(table_.key, [this](size_t field) { return key_[field].empty(); }))
    return {};
  if (!further_member_.empty() && known_.is_table && !known_.source) return other_key(record, {});
  for (const auto field : table_.key) {
    auto& value = values_[field];
    if (has_described_key_ && (value.empty() || minds_spelling(field))) value = key_[field];
    if (value.empty() || value == key_[field]) continue;
    const bool is_same = is_same_value(table_.columns[field], key_[field], value);
    if (!is_same && !known_.source) return other_key(record, table_.columns[field].name);
    if (is_same && table_.columns[field].base_type == "numeric" && minds_spelling(field)) value = key_[field];
  }
  return {};
}

// A trigger may fill a primary key. In another index that does not take NULL, such rows would not meet.
result<void> row_parser::identify() {
  null_key_.clear();
  for (const auto field : table_.key) {
    const auto value = values_[field];
    if (value == "null" && table_.nullable_key.contains(field))
      null_key_.push_back(field);
    else if (value.empty() || (value == "null" && !(table_.has_triggers && table_.is_key_primary)))
      return bad_row(joined(value.empty() ? "it lacks the " : "it has null for the ",
                            table_.is_key_primary ? "primary " : "", "key's column ",
                            pessoa::quoted(table_.columns[field].name)));
  }
  return {};
}

result<void> row_parser::parse(const client::received& record) {
  has_described_key_ = false;
  if (record.value) {
    PESSOA_CHECK(read_value(record));
    PESSOA_CHECK(merge_key(record));
  } else {
    PESSOA_CHECK(read_key(record));
    values_ = key_;
  }
  PESSOA_CHECK(identify());
  if (!record.value && !further_member_.empty()) return other_key(record, {});
  fields_.clear();
  for (size_t i = 0; i < values_.size(); ++i) {
    PESSOA_CHECK(check_money(table_, i, values_[i], record));
    if (!values_[i].empty() && record.value) was_given_[i] = true;
    if (record.value && (!values_[i].empty() || is_always_written_[i]) && !table_.columns[i].is_generated)
      fields_.push_back(i);
  }
  if (!record.value) fields_ = table_.key;
  return fields_.empty() && record.value ? bad_row("it has no field to store") : result<void>{};
}

// -- groups ---

// `row` may be the one behind the last.
void row_parser::put_row(const client::received& record, size_t row, row_group& into) {
  auto place = row * into.fields.size();
  into.cells.resize(std::max(into.cells.size(), place + into.fields.size()));
  for (const auto field : into.fields) {
    const auto cell = values_[field] == "null" && !is_json_null(table_, field, record) ? std::string_view{}
                                                                                       : values_[field];
    into.cells[place++] = cell;
    if (rules_.refuses_rounding && !is_surely_exact(table_.columns[field], cell)) into.doubtful.insert(field);
  }
}

bool row_parser::has_same_key(const row_group& group, size_t row) const {
  return std::ranges::all_of(table_.key, [&](size_t field) {
    const auto place = static_cast<size_t>(std::ranges::find(group.fields, field) - group.fields.begin());
    return place < group.fields.size() && group.cells[row * group.fields.size() + place] == values_[field];
  });
}

result<std::vector<row_group>> row_parser::group(const std::vector<client::received>& records,
                                                 std::span<const size_t> chosen, rejections& refused,
                                                 bool merges_versions) {
  std::vector<row_group> out;
  std::unordered_map<size_t, size_t> rows; // by the hashes of their keys; a collision only ends a group early
  for (const auto i : chosen) {
    const auto& record = records[i];
    const auto parsed = parse(record);
    const bool has_former_key = table_.follows_described_key && record.key && !has_described_key_
                                && (!parsed || known_.is_owned)
                                && !known_.layout->key_as_columns(*record.key);
    if (has_former_key && known_.is_owned) continue;
    if (!parsed) {
      auto why = parsed.error();
      if (has_former_key)
        why.message += ". Its key is not the described one. If that has changed, skipping such records can "
                       "keep deleted rows; instead "
                       + advise_new_topic(std::string{record.topic});
      if (why.code != ec::invalid_record) return why;
      refused.push_back({i, std::move(why.message)});
      continue;
    }
    size_t key = 0;
    for (const auto field : table_.key)
      key = key * 31 + std::hash<std::string_view>{}(values_[field]);
    const bool fits = !out.empty() && out.back().deletes != record.value.has_value()
                      && fields_ == out.back().fields && null_key_ == out.back().null_key;
    const auto earlier = rows.find(key);
    if (fits && earlier != rows.end() && merges_versions && has_same_key(out.back(), earlier->second)) {
      out.back().records[earlier->second] = i;
      put_row(record, earlier->second, out.back());
      continue;
    }
    if (!fits || earlier != rows.end()) {
      out.push_back({!record.value, fields_, null_key_});
      rows = {};
    }
    auto& last = out.back();
    if (table_.has_key()) rows[key] = last.records.size();
    put_row(record, last.records.size(), last);
    last.records.push_back(i);
  }
  return out;
}

} // namespace pessoa::connect

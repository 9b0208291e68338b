#include "services/lake/record_rows.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/row_headers.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>

namespace pessoa::lake {

namespace {

fields optional_columns() {
  return {{value_column, type_kind::binary},
          {key_bytes_column, type_kind::binary},
          {timestamp_ms_column, type_kind::int64}};
}

bool is_calendar_time(int64_t ms) {
  return ms >= types::time_micros_min / types::micros_per_ms
         && ms <= types::time_micros_max / types::micros_per_ms;
}

bool has_same_shape(const field& a, const field& b) {
  return a.name == b.name && a.kind == b.kind && std::ranges::equal(a.parts, b.parts, has_same_shape);
}

void make_null(row& values, size_t size) {
  values.resize(size);
  for (auto& each : values)
    each.is_null = true;
}

bool fill_cell(const field& of, const json_value& value, cell& into, std::string& rest);

// None if the object has that field too.
std::optional<size_t> find_in_other_case(const fields& all, const json_value& object, const std::string& name,
                                         const row& filled) {
  const auto index = find_field(all, name);
  return index && filled[*index].is_null
                 && !std::ranges::contains(object.children, all[*index].name, &json_value::name)
             ? index
             : std::nullopt;
}

// Appends what does not fit as an object, and returns false then. Members mostly come in the order of their fields.
// The last of a repeated member counts, as in SQL.
bool fill_fields(const fields& all, const std::vector<bool>& skipped, const json_value& object, row& into,
                 std::string& rest) {
  const auto begin = rest.size();
  std::string remainder;
  size_t next = 0;
  for (const auto& member : object.children) {
    auto index = next < all.size() && all[next].name == member.name ? next : index_of(all, member.name);
    if (!index && member.is != json_kind::null) index = find_in_other_case(all, object, member.name, into);
    remainder.clear();
    if (index && (skipped.empty() || !skipped[*index])) {
      next = *index + 1;
      if (fill_cell(all[*index], member, into[*index], remainder)) continue;
    } else {
      if (member.is == json_kind::null) continue;
      append_json(remainder, member);
    }
    rest += rest.size() == begin ? '{' : ',';
    append_json_string(rest, member.name);
    rest += ':' + remainder;
  }
  if (rest.size() == begin) return true;
  rest += '}';
  return false;
}

// A list or a map with a misfit keeps what fits, and is repeated whole in `rest`.
bool fill_cell(const field& of, const json_value& value, cell& into, std::string& rest) {
  into.is_null = true;
  // As in SQL, empty text is NULL in every other type.
  if (value.is == json_kind::null
      || (value.is == json_kind::string && value.text.empty() && of.kind != type_kind::string
          && of.kind != type_kind::binary))
    return true;
  bool is_complete = false;
  if (!of.is_nested()) {
    is_complete = read_scalar(of, value, into) == fit::exact;
  } else if (value.is == (of.kind == type_kind::list ? json_kind::array : json_kind::object)) {
    into.is_null = false;
    if (of.kind == type_kind::record) {
      make_null(into.parts, of.parts.size());
      return fill_fields(of.parts, {}, value, into.parts, rest);
    }
    const auto width = of.parts.size();
    into.parts.resize(width * value.children.size());
    is_complete = true;
    std::string unused;
    std::map<std::string_view, const json_value*> last_by_key;
    if (of.kind == type_kind::map)
      for (const auto& child : value.children)
        last_by_key[child.name] = &child;
    size_t size = 0;
    for (const auto& child : value.children) {
      if (of.kind == type_kind::map && last_by_key.at(child.name) != &child) continue;
      if (of.kind == type_kind::map) into.parts[size].set_text(child.name);
      size += width;
      is_complete = fill_cell(of.parts.back(), child, into.parts[size - 1], unused) && is_complete;
    }
    into.parts.resize(size);
  }
  if (!is_complete) append_json(rest, value);
  return is_complete;
}

// For the field `to`, which may be null. Text becomes its own bytes.
json_value cell_to_json(const field& of, const cell& value, const field* to) {
  if (value.is_null) return {};
  if (to != nullptr && to->kind == type_kind::binary && of.kind == type_kind::string && !of.is_json)
    return {.is = json_kind::string, .text = to_base64(value.text)};
  if (!of.is_nested()) return scalar_to_json(of, value);
  json_value out{.is = of.kind == type_kind::list ? json_kind::array : json_kind::object};
  for (size_t i = 0; i < value.parts.size(); ++i) {
    if (of.kind == type_kind::map && i % 2 == 0) continue;
    if (of.kind == type_kind::record && value.parts[i].is_null) continue;
    const auto& part = of.kind == type_kind::record ? of.parts[i] : of.parts.back();
    const auto target = to != nullptr ? index_of(to->parts, part.name) : std::nullopt;
    out.children.push_back(cell_to_json(part, value.parts[i], target ? &to->parts[*target] : nullptr));
    if (of.kind != type_kind::list)
      out.children.back().name = of.kind == type_kind::map ? value.parts[i - 1].text : part.name;
  }
  return out;
}

// Undoes the split of fill_fields(). A value that has its cell to itself and is in `rest` too is a repeated member.
void merge_rest(const fields& all, json_value& object, json_value rest) {
  const auto count = static_cast<std::ptrdiff_t>(object.children.size());
  std::set<std::string> seen;
  for (auto& member : rest.children) {
    const auto end = object.children.begin() + count;
    const auto own = std::ranges::find(object.children.begin(), end, member.name, &json_value::name);
    const auto index = index_of(all, member.name);
    cell rounded;
    if (own == end || !index || !seen.insert(member.name).second
        || (!all[*index].is_nested() && read_scalar(all[*index], member, rounded) != fit::rounded))
      object.children.push_back(std::move(member));
    else if (all[*index].kind == type_kind::record && member.is == json_kind::object)
      merge_rest(all[*index].parts, *own, std::move(member));
    else
      *own = std::move(member);
  }
}

} // namespace

fields first_columns() {
  const field header{.name = "element",
                     .kind = type_kind::record,
                     .parts = {{"key", type_kind::string}, {"value", type_kind::binary}}};
  return {{partition_column, type_kind::int32},
          {offset_column, type_kind::int64},
          {timestamp_column, type_kind::instant},
          {key_column, type_kind::string},
          {.name = headers_column, .kind = type_kind::list, .parts = {header}},
          {.name = rest_column, .is_json = true}};
}

// Iceberg's readers have columns of their own, and a partition's name must be no column's.
bool is_reserved_name(std::string_view name) {
  if (!name.starts_with('_')) return name.empty();
  static const std::set<std::string> reserved{
      partition_column,    offset_column, timestamp_column, key_column,
      headers_column,      rest_column,   value_column,     key_bytes_column,
      timestamp_ms_column, "_partition",  "_file",          "_pos",
      "_deleted",          "_spec_id",    "_row_id",        "_last_updated_sequence_number"};
  const auto lower = lower_case(name);
  return reserved.contains(lower) || lower.starts_with("_day_of_") || lower.starts_with("_hour_of_");
}

std::optional<size_t> find_field(const fields& all, std::string_view name) {
  if (const auto index = index_of(all, name)) return index;
  const auto lower = lower_case(name);
  const auto found = std::ranges::find_if(all, [&lower](const field& each) {
    return each.name.size() == lower.size() && lower_case(each.name) == lower;
  });
  return found == all.end() ? std::nullopt : std::optional{static_cast<size_t>(found - all.begin())};
}

bool holds_exactly(const field& of, const json_value& value) {
  cell unused;
  std::string rest;
  return fill_cell(of, value, unused, rest);
}

void parsed_record::assign(const client::received& from) {
  record = &from;
  auto text = from.value.value_or("");
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  const auto start = text.find_first_not_of(" \t\r\n");
  if (start == std::string_view::npos || text[start] != '{'
      || !pessoa::registry::parse_json_value_into(text, object ? *object : object.emplace()))
    object.reset();
}

std::string why_unstorable(const client::received& record, bool is_keyed) {
  if (is_keyed && !record.key) return "it has no key, and the table has the latest row of each key";
  for (const auto& header : record.headers)
    if (!is_utf8(header.key)) return "the name of a header is not UTF-8";
  return {};
}

bool has_fields(const fields& columns) {
  return !std::ranges::all_of(columns, is_reserved_name, &field::name);
}

void add_needed_columns(const parsed_record& from, bool keeps_misfits, fields& columns) {
  const auto& record = *from.record;
  const std::array needs{!from.object && (keeps_misfits || !has_fields(columns)),
                         record.key && !is_utf8(*record.key), !is_calendar_time(record.timestamp_ms)};
  if (!record.value || std::ranges::count(needs, true) == 0) return;
  const auto all = optional_columns();
  for (size_t i = 0; i < all.size(); ++i)
    if (needs.at(i) && !index_of(columns, all[i].name)) columns.push_back(all[i]);
}

row_layout::row_layout(fields columns)
    : columns_(std::move(columns)), partition_(index_of(columns_, partition_column)),
      offset_(index_of(columns_, offset_column)), timestamp_(index_of(columns_, timestamp_column)),
      key_(index_of(columns_, key_column)), headers_(index_of(columns_, headers_column)),
      rest_(index_of(columns_, rest_column)), value_(index_of(columns_, value_column)),
      key_bytes_(index_of(columns_, key_bytes_column)),
      timestamp_ms_(index_of(columns_, timestamp_ms_column)) {
  for (const auto& each : columns_)
    is_own_.push_back(is_reserved_name(each.name));
}

result<row_layout> row_layout::make(fields columns) {
  auto own = first_columns();
  for (auto& each : optional_columns())
    if (index_of(columns, each.name)) own.push_back(std::move(each));
  for (const auto& each : own)
    if (const auto index = index_of(columns, each.name); !index || !has_same_shape(columns[*index], each))
      return connect::blocked("another writer has dropped or altered the table's column " + each.name,
                              "undo that, or write to a new table");
  const std::function<bool(const field&)> is_fillable = [&is_fillable](const field& of) {
    if (of.kind == type_kind::map)
      return !of.is_required && of.parts.front().kind == type_kind::string && is_fillable(of.parts.back());
    return !of.is_required && std::ranges::all_of(of.parts, is_fillable);
  };
  if (const auto other = std::ranges::find_if_not(columns, is_fillable); other != columns.end())
    return connect::blocked("column " + other->name
                                + " of the table is required, or has a map whose keys are no strings",
                            "alter or drop that column");
  return row_layout{std::move(columns)};
}

void row_layout::fill_members(const json_value& object, row& into) const {
  auto& rest = into[*rest_];
  rest.text.clear();
  rest.is_null = fill_fields(columns_, is_own_, object, into, rest.text);
}

// The PostgreSQL source tells a JSON null from SQL's NULL by a header.
void row_layout::keep_json_nulls(const client::received& record, row& into) const {
  const auto header = captured_row::header_of(record, captured_row::json_nulls_header);
  if (header.empty()) return;
  const auto names = pessoa::registry::parse_json_value(header);
  for (const auto& name : names ? names->children : std::vector<json_value>{})
    if (const auto index = index_of(columns_, name.text);
        index && columns_[*index].is_json && !is_own_[*index] && into[*index].is_null)
      into[*index].set_text("null");
}

row_layout::outcome row_layout::fill(const parsed_record& from, row& into) const {
  const auto& record = *from.record;
  const auto key = !record.key || is_utf8(*record.key) ? key_ : key_bytes_;
  const auto time = is_calendar_time(record.timestamp_ms) ? timestamp_ : timestamp_ms_;
  if (!key || !time || (!from.object && !value_)) return outcome::lacks_column;
  make_null(into, columns_.size());
  into[*partition_].set_integer(record.partition);
  into[*offset_].set_integer(record.offset);
  if (record.timestamp_ms != -1)
    into[*time].set_integer(time == timestamp_ ? record.timestamp_ms * types::micros_per_ms
                                               : record.timestamp_ms);
  if (record.key) into[*key].set_text(*record.key);
  auto& headers = into[*headers_];
  headers.is_null = false;
  headers.parts.resize(record.headers.size());
  for (size_t i = 0; i < record.headers.size(); ++i) {
    auto& pair = headers.parts[i];
    pair.is_null = false;
    make_null(pair.parts, 2);
    pair.parts.front().set_text(record.headers[i].key);
    if (record.headers[i].value) pair.parts.back().set_text(*record.headers[i].value);
  }
  if (!from.object) {
    into[*value_].set_text(*record.value);
    return outcome::complete;
  }
  fill_members(*from.object, into);
  keep_json_nulls(record, into);
  return into[*rest_].is_null ? outcome::complete : outcome::has_rest;
}

void row_layout::migrate(const row_layout& before, row& from, row& into,
                         const field_defaults& defaults) const {
  make_null(into, columns_.size());
  json_value rest, object{.is = json_kind::object};
  if (const auto& stored = from[*before.rest_]; !stored.is_null)
    if (auto parsed = pessoa::registry::parse_json_value(stored.text)) rest = std::move(*parsed);
  for (size_t i = 0; i < from.size(); ++i) {
    const auto& column = before.columns_[i];
    if (from[i].is_null || i == before.rest_) continue;
    const auto index =
        i < columns_.size() && columns_[i].name == column.name ? i : index_of(columns_, column.name);
    if (index && columns_[*index] == column
        && (before.is_own_[i] || std::ranges::count(rest.children, column.name, &json_value::name) == 0)) {
      std::swap(into[*index], from[i]);
      continue;
    }
    object.children.push_back(cell_to_json(column, from[i], index ? &columns_[*index] : nullptr));
    object.children.back().name = column.name;
  }
  merge_rest(before.columns_, object, std::move(rest));
  add_defaults(object, defaults);
  fill_members(object, into);
}

row_layout::origin row_layout::origin_of(const row& values) const {
  const auto number = [&values](std::optional<size_t> index) {
    return index && !values[*index].is_null ? std::optional{static_cast<int64_t>(values[*index].integer)}
                                            : std::nullopt;
  };
  origin out{static_cast<int32_t>(number(partition_).value_or(-1)), number(offset_).value_or(-1),
             number(timestamp_ms_)
                 .value_or(number(timestamp_).value_or(-types::micros_per_ms) / types::micros_per_ms)};
  for (const auto index : {key_, key_bytes_})
    if (index && !values[*index].is_null) out.key = values[*index].text;
  return out;
}

row_layout row_layout::origin_layout() const {
  fields needed;
  for (const auto index : {partition_, timestamp_, timestamp_ms_, key_, key_bytes_})
    if (index) needed.push_back(columns_[*index]);
  return row_layout{std::move(needed)};
}

} // namespace pessoa::lake

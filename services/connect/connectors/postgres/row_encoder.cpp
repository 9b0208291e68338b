#include "services/connect/connectors/postgres/row_encoder.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_string.hpp"
#include "services/types/array_text.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace pessoa::connect {

namespace {

constexpr std::pair<std::string_view, uint32_t> json_types[] = {
    {"bool", 16},    {"int8", 20},  {"int2", 21},        {"int4", 23},
    {"oid", 26},     {"json", 114}, {"float4", 700},     {"float8", 701},
    {"jsonb", 3802}, {"bytea", 17}, {"timestamp", 1114}, {"timestamptz", 1184}};
using json_type = std::pair<std::string_view, uint32_t>;

struct list_type {
  std::string_view name;
  uint32_t id, element;
};
// JSON's null in a list could not be told from NULL, so arrays of JSON are missing.
constexpr list_type list_types[] = {
    {"_bool", 1000, 16},      {"_bytea", 1001, 17},         {"_int2", 1005, 21},
    {"_int4", 1007, 23},      {"_text", 1009, 25},          {"_bpchar", 1014, 1042},
    {"_varchar", 1015, 1043}, {"_int8", 1016, 20},          {"_float4", 1021, 700},
    {"_float8", 1022, 701},   {"_timestamp", 1115, 1114},   {"_date", 1182, 1082},
    {"_time", 1183, 1083},    {"_timestamptz", 1185, 1184}, {"_interval", 1187, 1186},
    {"_numeric", 1231, 1700}, {"_uuid", 2951, 2950}};

// From \x0102.
std::string bytea_as_base64(std::string_view text) {
  std::string bytes;
  for (size_t at = 2; at + 2 <= text.size(); at += 2) {
    uint8_t byte = 0;
    std::from_chars(text.data() + at, text.data() + at + 2, byte, 16);
    bytes += static_cast<char>(byte);
  }
  return to_base64(bytes);
}

// From 2026-01-05 10:00:05.25+00. Infinity and years before Christ stay as they are.
std::string timestamp_as_rfc3339(std::string text) {
  const auto space = text.find(' ');
  if (space == text.npos || text.ends_with(" BC")) return text;
  text[space] = 'T';
  if (text.ends_with("+00")) text.replace(text.size() - 3, 3, "Z");
  return text;
}

} // namespace

uint32_t list_element_of(uint32_t type) {
  const auto* found = std::ranges::find(list_types, type, &list_type::id);
  return found == std::end(list_types) ? 0 : found->element;
}

uint32_t json_type_named(std::string_view name) {
  if (const auto* list = std::ranges::find(list_types, name, &list_type::name); list != std::end(list_types))
    return list->id;
  const auto* found = std::ranges::find(json_types, name, &json_type::first);
  return found == std::end(json_types) ? 0 : found->second;
}

void row_encoder::add_column(std::string_view name, uint32_t type) {
  const auto element = has_lists_ ? list_element_of(type) : 0;
  const auto* known = std::ranges::find(json_types, element != 0 ? element : type, &json_type::second);
  auto& added = columns_.emplace_back(column{std::string{name}, {}, form::text, element != 0});
  if (known != std::end(json_types))
    added.is = known->first == "bool"                  ? form::boolean
               : known->first.starts_with("float")     ? form::real
               : known->first == "bytea"               ? form::bytes
               : known->first.starts_with("timestamp") ? form::timestamp
                                                       : form::verbatim;
  append_json_string(added.member, name);
  added.member += ':';
  frame_bytes_ += added.member.size() + 5;
}

bool row_encoder::add_key(std::string_view name) {
  const auto found = std::ranges::find(columns_, name, &column::name);
  if (found == columns_.end()) return false;
  if (std::exchange(found->is_list, false)) found->is = form::text;
  key_.push_back(static_cast<size_t>(found - columns_.begin()));
  return true;
}

void row_encoder::append_text(std::string& out, form is, std::string_view text, bool for_schema) {
  if (is == form::boolean)
    out += text == "t" ? "true" : "false";
  else if (is == form::verbatim || (is == form::real && text != "NaN" && !text.ends_with("Infinity")))
    out += text;
  else if (is == form::bytes && for_schema)
    append_json_string(out, bytea_as_base64(text));
  else if (is == form::timestamp && for_schema)
    append_json_string(out, timestamp_as_rfc3339(std::string{text}));
  else
    append_json_string(out, text);
}

void row_encoder::append(std::string& out, size_t index, const pgoutput::cell& given, bool for_schema) const {
  const auto& of = columns_[index];
  if (of.is == form::skipped) return;
  if (out.size() > 1) out += ',';
  out += of.member;
  const auto append_element = [&of](std::string& into, std::string_view text) {
    append_text(into, of.is, text, false);
  };
  if (given.is != pgoutput::cell::kind::text)
    out += "null";
  else if (!of.is_list)
    append_text(out, of.is, given.text, for_schema);
  else if (const auto list = types::array_as_json(given.text, append_element))
    out += *list;
  else
    append_json_string(out, given.text); // it keeps its bounds
}

std::string row_encoder::key(const pgoutput::row& cells) const {
  std::string out = "{";
  for (const auto index : key_)
    append(out, index, cells[index], forms_.keys);
  out += '}';
  return out;
}

bool row_encoder::has_whole_key(const pgoutput::row& cells) const {
  return std::ranges::all_of(key_,
                             [&](size_t index) { return cells[index].is == pgoutput::cell::kind::text; });
}

std::string row_encoder::json_nulls(const pgoutput::row& cells) const {
  std::string out;
  for (size_t index = 0; index < columns_.size(); ++index) {
    if (columns_[index].is != form::verbatim || columns_[index].is_list) continue;
    const auto text = cells[index].text;
    if (const auto first = text.find_first_not_of(" \t\r\n"); first != text.npos && text[first] == 'n')
      append_json_string(out += out.empty() ? '[' : ',', columns_[index].name);
  }
  return out.empty() ? out : out + ']';
}

std::string row_encoder::value(const pgoutput::row& cells) const {
  auto bytes = frame_bytes_;
  for (const auto& each : cells)
    bytes += each.text.size();
  std::string out = "{";
  out.reserve(bytes);
  for (size_t index = 0; index < columns_.size(); ++index)
    append(out, index, cells[index], forms_.values);
  out += '}';
  return out;
}

} // namespace pessoa::connect

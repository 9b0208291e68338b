#include "connect/connectors/postgres/row_encoder.hpp"

#include "tools/common/formats/record_json.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr std::pair<std::string_view, uint32_t> json_types[] = {
    {"bool", 16},  {"int8", 20},    {"int2", 21},    {"int4", 23},   {"oid", 26},
    {"json", 114}, {"float4", 700}, {"float8", 701}, {"jsonb", 3802}};
using json_type = std::pair<std::string_view, uint32_t>;

} // namespace

uint32_t json_type_named(std::string_view name) {
  const auto* found = std::ranges::find(json_types, name, &json_type::first);
  return found == std::end(json_types) ? 0 : found->second;
}

void row_encoder::add_column(std::string_view name, uint32_t type) {
  const auto* known = std::ranges::find(json_types, type, &json_type::second);
  auto& added = columns_.emplace_back(column{std::string{name}, {}, form::text});
  if (known != std::end(json_types))
    added.is = known->first == "bool"              ? form::boolean
               : known->first.starts_with("float") ? form::real
                                                   : form::verbatim;
  cli::append_json_string(added.member, name);
  added.member += ':';
  frame_bytes_ += added.member.size() + 5;
}

bool row_encoder::add_key(std::string_view name) {
  const auto found = std::ranges::find(columns_, name, &column::name);
  if (found != columns_.end()) key_.push_back(static_cast<size_t>(found - columns_.begin()));
  return found != columns_.end();
}

void row_encoder::append(std::string& out, size_t index, const pgoutput::cell& given) const {
  const auto& of = columns_[index];
  if (of.is == form::skipped) return;
  if (out.size() > 1) out += ',';
  out += of.member;
  if (given.is != pgoutput::cell::kind::text)
    out += "null";
  else if (of.is == form::boolean)
    out += given.text == "t" ? "true" : "false";
  else if (of.is == form::verbatim
           || (of.is == form::real && given.text != "NaN" && !given.text.ends_with("Infinity")))
    out += given.text;
  else
    cli::append_json_string(out, given.text);
}

std::string row_encoder::key(const pgoutput::row& cells) const {
  std::string out = "{";
  for (const auto index : key_)
    append(out, index, cells[index]);
  out += '}';
  return out;
}

bool row_encoder::has_whole_key(const pgoutput::row& cells) const {
  return std::ranges::all_of(key_,
                             [&](size_t index) { return cells[index].is == pgoutput::cell::kind::text; });
}

std::string row_encoder::value(const pgoutput::row& cells) const {
  auto bytes = frame_bytes_;
  for (const auto& each : cells)
    bytes += each.text.size();
  std::string out = "{";
  out.reserve(bytes);
  for (size_t index = 0; index < columns_.size(); ++index)
    append(out, index, cells[index]);
  out += '}';
  return out;
}

} // namespace pessoa::connect

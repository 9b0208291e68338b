#include "services/formats/value_output.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/column_types.hpp"

#include <algorithm>
#include <map>

namespace pessoa::formats {

namespace {

// A spreadsheet has no more. It also bounds the memory for values that use data as field names.
constexpr size_t columns_max = 16'384;

result<std::string_view> object_in(std::string_view value) {
  // The parser takes a zero byte for the end of its input.
  if (value.find('\0') == std::string_view::npos)
    if (auto object = validate_json_object(value)) return object;
  return error{ec::invalid_record, "the value " + pessoa::quoted(value, 40) + " is not a JSON object"};
}

std::optional<std::string> cell_of(std::string_view json) {
  return json == "null" ? std::nullopt : std::optional{json_text(json)};
}

// Of members with the same name the last one counts, as in most parsers. A name with dots comes before a path.
std::optional<std::string_view> find_field(const std::vector<json_member>& members, std::string_view path) {
  auto named = [&](std::string_view name) -> std::optional<std::string_view> {
    const auto found =
        std::find_if(members.rbegin(), members.rend(), [&](auto& each) { return each.name == name; });
    return found == members.rend() ? std::nullopt : std::optional{found->text};
  };
  if (const auto whole = named(path)) return whole;
  const auto dot = path.find('.');
  const auto outer = dot == std::string_view::npos ? std::nullopt : named(path.substr(0, dot));
  if (!outer || !outer->starts_with('{')) return std::nullopt;
  return find_field(json_members(*outer), path.substr(dot + 1));
}

} // namespace

result<void> append_json_line(std::string& out, std::string_view value) {
  PESSOA_TRY(const auto object, object_in(value));
  for (const char c : object)
    out += c == '\n' || c == '\r' ? ' ' : c;
  out += '\n';
  return {};
}

result<std::vector<csv_column>> parse_columns(std::string_view text) {
  static const std::map<std::string_view, std::string> parts{
      {"%t", "topic"}, {"%p", "partition"}, {"%o", "offset"}, {"%d", "timestamp"},
      {"%k", "key"},   {"%v", "value"},     {"%h", "headers"}};
  std::vector<csv_column> out;
  for (size_t begin = 0, end = 0; begin <= text.size(); begin = end + 1) {
    end = std::min(text.find(',', begin), text.size());
    const auto word = text.substr(begin, end - begin);
    const auto part = parts.find(word);
    if (word.empty() || (part == parts.end() && word.size() == 2 && word.front() == '%'))
      return error{ec::invalid_argument,
                   pessoa::quoted(word) + " is no column: name a field, or one of %t %p %o %d %k %v %h"};
    auto column = part == parts.end() ? csv_column{std::string{word}} : csv_column{part->second, word.back()};
    if (std::ranges::count(out, column.name, &csv_column::name) > 0)
      return error{ec::invalid_argument, "two columns would be named " + pessoa::quoted(column.name)};
    out.push_back(std::move(column));
  }
  return out;
}

csv_writer::csv_writer(std::vector<csv_column> columns, std::optional<std::string> null_text, csv_cells style)
    : columns_(std::move(columns)), null_text_(std::move(null_text)), style_(style),
      is_chosen_(!columns_.empty()) {}

void csv_writer::add_sample(std::string_view value) {
  if (!takes_samples()) return;
  has_samples_ = true;
  const auto object = object_in(value);
  if (!object) return;
  for (auto& member : json_members(*object))
    if (columns_.size() < columns_max && seen_.insert(member.name).second)
      columns_.push_back({std::move(member.name)});
}

std::string csv_writer::take_header() {
  if (has_header_ || (!is_chosen_ && !has_samples_)) return {};
  has_header_ = true;
  if (columns_.empty()) columns_ = {{"key", 'k'}, {"value", 'v'}};
  std::string out;
  for (const auto& column : columns_) {
    append_csv_cell(out, column.name, style_);
    out += &column == &columns_.back() ? '\n' : ',';
  }
  return out;
}

bool csv_writer::shows_only_fields() const {
  return std::ranges::all_of(columns_, [](const csv_column& column) { return column.verb == 0; });
}

result<std::vector<json_member>> csv_writer::fields_of(const record_view& record) const {
  if (!record.value || std::ranges::count(columns_, '\0', &csv_column::verb) == 0)
    return std::vector<json_member>{};
  PESSOA_TRY(const auto object, object_in(as_text(*record.value)));
  return json_members(object);
}

std::optional<std::string> csv_writer::field_text(const std::vector<json_member>& fields,
                                                  const std::string& name) {
  auto found = find_field(fields, name);
  if (!found && is_chosen_) {
    std::vector<std::string_view> names;
    for (const auto& field : fields)
      names.push_back(field.name);
    const auto alike = find_column(name, names);
    if (alike && std::ranges::count(columns_, names[*alike], &csv_column::name) == 0)
      found = fields[*alike].text;
  }
  if (found && is_chosen_) seen_.insert(name);
  return found ? cell_of(*found) : std::nullopt;
}

std::optional<std::string> csv_writer::part_text(const placed_record& placed, char verb) const {
  if ((verb == 'k' && !placed.record->key) || (verb == 'v' && !placed.record->value)) return std::nullopt;
  std::string text;
  append_part(text, placed, verb);
  return style_ == csv_cells::exact || is_utf8(text) ? text : "base64:" + to_base64(text);
}

result<void> csv_writer::append_row(std::string& out, const placed_record& placed) {
  PESSOA_ASSERT(has_header_, placed.at.value());
  PESSOA_TRY(const auto fields, fields_of(*placed.record));
  // Most records have just the fields of the header, in its order.
  const bool is_as_header =
      !is_chosen_ && std::ranges::equal(fields, columns_, {}, &json_member::name, &csv_column::name);
  for (const auto& field : fields)
    if (!is_as_header && !is_chosen_ && !seen_.contains(field.name))
      return error{ec::invalid_record,
                   "the field " + pessoa::quoted(field.name) + " is not in the header"
                       + (columns_.size() >= columns_max
                              ? ", which has at most " + std::to_string(columns_max) + " columns"
                              : "")};
  const auto begin = out.size();
  auto next = fields.begin();
  for (const auto& column : columns_) {
    auto text = is_as_header       ? cell_of(next++->text)
                : column.verb == 0 ? field_text(fields, column.name)
                                   : part_text(placed, column.verb);
    if (!text) text = null_text_;
    // Readers skip a row that has only commas.
    const bool ends_empty_row = &column == &columns_.back() && out.size() - begin + 1 == columns_.size();
    if (text || ends_empty_row) append_csv_cell(out, text.value_or(""), style_);
    out += &column == &columns_.back() ? '\n' : ',';
  }
  return {};
}

std::vector<std::string> csv_writer::unseen_fields() const {
  std::vector<std::string> out;
  for (const auto& column : columns_)
    if (column.verb == 0 && !seen_.contains(column.name)) out.push_back(column.name);
  return out;
}

} // namespace pessoa::formats

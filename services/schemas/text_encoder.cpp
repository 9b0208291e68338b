#include "services/schemas/text_encoder.hpp"

#include "schema/base/json_io.hpp"
#include "schema/base/json_string.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/csv_numbers.hpp"
#include "services/formats/json_members.hpp"
#include "services/formats/record_json.hpp"
#include "services/registry/formats/value_fault.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace pessoa::schemas {

namespace {

client::result<void> encode_as_string(const registry::record_encoder& by, std::string_view text,
                                      std::string& bytes) {
  if (!is_utf8(text)) return by.encode(text, bytes);
  std::string in_quotes;
  append_json_string(in_quotes, text);
  return by.encode(in_quotes, bytes);
}

std::string cell_as_json(std::string_view cell) {
  if (!cell.starts_with('"')) return std::string{cell};
  auto text = formats::json_text(cell);
  if (text.empty()) return "null";
  if (auto lower = lower_case(text); lower == "true" || lower == "false") return lower;
  if (auto number = formats::to_json_number(text)) return std::move(*number);
  const bool is_nested = (text.front() == '{' || text.front() == '[') && json_io::is_valid(text);
  return is_nested ? text : std::string{cell};
}

// The column's own name, unless exactly one field and no other column has the same letters.
std::string field_of_column(const std::string& column, const std::vector<formats::json_member>& cells,
                            const std::vector<std::string>& fields) {
  const auto is_alike = [letters = lower_case(column)](const std::string& name) {
    return name.size() == letters.size() && lower_case(name) == letters;
  };
  std::set<std::string> alike;
  std::ranges::copy_if(fields, std::inserter(alike, alike.end()), is_alike);
  return alike.size() == 1 && std::ranges::count_if(cells, is_alike, &formats::json_member::name) == 1
             ? *alike.begin()
             : column;
}

bool is_of_member(const registry::located_fault& fault, const std::string& name) {
  return fault.path == registry::member_step(name);
}

void append_cell(std::string& object, const std::string& name, std::string_view json) {
  append_json_string(object.size() > 1 ? object += ',' : object, name);
  (object += ':') += json;
}

// The readings of a cell, in the order of preference. Those of a row are a string of these.
constexpr char text_reading = 0, json_reading = 1, absent_reading = 2;

client::result<void> encode_readings(const registry::record_encoder& by,
                                     const std::vector<formats::json_member>& cells,
                                     const std::string& readings, std::string& bytes,
                                     registry::located_faults* faults = nullptr) {
  std::string object = "{";
  for (size_t i = 0; i < cells.size(); ++i)
    if (const auto& [name, text] = cells[i]; readings[i] != absent_reading)
      append_cell(object, name, readings[i] == json_reading ? cell_as_json(text) : std::string{text});
  return by.encode(object += '}', bytes, faults);
}

// Takes back each step that only another branch has asked for.
client::result<void> encode_with_least_readings(const registry::record_encoder& by,
                                                const std::vector<formats::json_member>& cells,
                                                std::string readings, std::string& bytes) {
  for (auto& each : readings)
    for (const char found = std::exchange(each, text_reading);
         each < found && !encode_readings(by, cells, readings, bytes);)
      ++each;
  return encode_readings(by, cells, readings, bytes);
}

// The branches of a JSON Schema may differ in the type of a column, so that no one reading fits all rows. From a row of
// strings, each refusal leads on to the next reading of each cell that it names.
bool encode_by_any_reading(const registry::record_encoder& by, const std::vector<formats::json_member>& cells,
                           std::string& bytes) {
  constexpr size_t attempts_max = 2000;
  std::vector<std::string> open{std::string(cells.size(), text_reading)};
  std::set<std::string> seen;
  for (size_t attempts = 0; !open.empty() && attempts < attempts_max; ++attempts) {
    const auto readings = std::move(open.back());
    open.pop_back();
    registry::located_faults faults;
    if (encode_readings(by, cells, readings, bytes, &faults))
      return encode_with_least_readings(by, cells, readings, bytes).ok();
    for (size_t i = 0; i < cells.size(); ++i) {
      const auto& [name, text] = cells[i];
      const bool has_next = readings[i] == text_reading ? cell_as_json(text) != text
                                                        : readings[i] == json_reading && text == R"("")";
      const auto is_of_cell = [&](const auto& fault) { return is_of_member(fault, cells[i].name); };
      if (!has_next || std::ranges::none_of(faults, is_of_cell)) continue;
      auto next = readings;
      ++next[i];
      if (seen.insert(next).second) open.push_back(std::move(next));
    }
  }
  return false;
}

} // namespace

client::result<void> encode_key(const registry::record_encoder& by, std::string_view text,
                                std::string& bytes) {
  auto as_json = by.encode(text, bytes);
  if (as_json) return as_json;
  auto as_string = encode_as_string(by, text, bytes);
  return as_string || !json_io::is_valid(text) ? as_string : as_json;
}

client::result<void> encode_string(const registry::record_encoder& by, std::string_view content,
                                   std::string& bytes) {
  if (content.starts_with('{') || content.starts_with('[') || content == "null") {
    if (!encode_as_string(by, content, bytes)) return encode_key(by, content, bytes);
    if (std::string as_json; !by.encode(content, as_json)) return {};
    client::error why{ec::invalid_record,
                      pessoa::quoted(content, 40)
                          + " may be a string or the JSON in it, and the schema allows both"};
    why.hint = "give the JSON without a string around it, or give 'pessoa produce' lines of JSON in a format "
               "such as "
               "'%k\\t%v\\n', where only strings have quotes";
    return why;
  }
  auto as_string = encode_as_string(by, content, bytes);
  return as_string || !json_io::is_valid(content) ? as_string : by.encode(content, bytes);
}

client::result<void> encode_field_key(const registry::record_encoder& by, std::string_view content,
                                      std::string& bytes) {
  auto as_string = encode_as_string(by, content, bytes);
  return as_string ? as_string : encode_string(by, content, bytes);
}

client::result<void> csv_row_encoder::encode(const registry::record_encoder& by, std::string_view row,
                                             std::string& bytes) {
  auto cells = formats::json_members(row);
  for (const auto& cell : cells)
    if (!fields_.contains(cell.name))
      fields_[cell.name] = field_of_column(cell.name, cells, by.member_names());
  for (auto& cell : cells)
    cell.name = fields_[cell.name];
  auto encoded = encode_by_columns(by, cells, bytes);
  if (!encoded && by.schema().format() == registry::schema_format::json
      && encode_by_any_reading(by, cells, bytes))
    return {};
  return encoded;
}

client::result<void> csv_row_encoder::encode_by_columns(const registry::record_encoder& by,
                                                        const std::vector<formats::json_member>& cells,
                                                        std::string& bytes) {
  using fault_kind = registry::located_fault::kind;
  std::map<std::string, std::pair<client::error, fault_kind>> first_faults; // by field
  registry::located_faults faults;
  for (;;) {
    std::string object = "{";
    for (const auto& [name, text] : cells) {
      if (text == R"("")" && omitted_.contains(name)) continue;
      append_cell(object, name, columns_of(text).contains(name) ? cell_as_json(text) : std::string{text});
    }
    auto encoded = by.encode(object += '}', bytes, &faults);
    if (encoded || faults.empty()) return encoded;
    const auto& fault = faults.front();
    const auto refused = std::ranges::find_if(
        cells, [&](const formats::json_member& cell) { return is_of_member(fault, cell.name); });
    if (refused == cells.end()) return encoded;
    const auto& [first, first_kind] =
        first_faults.try_emplace(refused->name, encoded.error(), fault.is).first->second;
    if (columns_of(refused->text).insert(refused->name).second) continue;
    if (refused->text != R"("")" && fault.is == fault_kind::wrong_json_type
        && first_kind != fault_kind::wrong_json_type) {
      typed_.erase(refused->name); // the field takes strings, only not this one
      return first;
    }
    if (refused->text != R"("")") return encoded;
    if (by.schema().format() == registry::schema_format::json && omitted_.insert(refused->name).second)
      continue;
    auto why = encoded.error();
    if (fault.is == fault_kind::null_in_avro) {
      // The message ends with the fault, whose first word is "null".
      why.message.replace(why.message.size() - fault.text.size(), 4, "an empty cell");
      why.hint = "fill the cell, or register a version in which the field may be null";
    }
    return why;
  }
}

} // namespace pessoa::schemas

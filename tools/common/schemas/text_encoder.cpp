#include "tools/common/schemas/text_encoder.hpp"

#include "schema/base/json_string.hpp"
#include "tools/common/formats/csv_numbers.hpp"
#include "tools/common/formats/json_members.hpp"
#include "tools/common/formats/record_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace pessoa::cli {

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
  auto text = json_text(cell);
  if (text.empty()) return "null";
  if (auto lower = lower_case(text); lower == "true" || lower == "false") return lower;
  if (auto number = to_json_number(text)) return std::move(*number);
  const bool is_nested = (text.front() == '{' || text.front() == '[') && nlohmann::json::accept(text);
  return is_nested ? text : std::string{cell};
}

} // namespace

client::result<void> encode_key(const registry::record_encoder& by, std::string_view text,
                                std::string& bytes) {
  auto as_json = by.encode(text, bytes);
  if (as_json) return as_json;
  auto as_string = encode_as_string(by, text, bytes);
  return as_string || !nlohmann::json::accept(text) ? as_string : as_json;
}

client::result<void> encode_string(const registry::record_encoder& by, std::string_view content,
                                   std::string& bytes) {
  if (content.starts_with('{') || content.starts_with('[') || content == "null")
    return encode_key(by, content, bytes);
  auto as_string = encode_as_string(by, content, bytes);
  return as_string || !nlohmann::json::accept(content) ? as_string : by.encode(content, bytes);
}

client::result<void> csv_row_encoder::encode(const registry::record_encoder& by, std::string_view row,
                                             std::string& bytes) {
  const auto cells = json_members(row);
  for (;;) {
    std::string object = "{";
    for (const auto& [name, text] : cells) {
      append_json_string(object.size() > 1 ? object += ',' : object, name);
      (object += ':') += columns_of(text).contains(name) ? cell_as_json(text) : std::string{text};
    }
    auto encoded = by.encode(object += '}', bytes);
    if (encoded) return encoded;
    // The reason begins with the path of the refused member.
    const auto refused = std::ranges::find_if(cells, [&](const json_member& cell) {
      return encoded.error().message.find("): " + cell.name + ": ") != std::string::npos;
    });
    if (refused == cells.end() || !columns_of(refused->text).insert(refused->name).second) return encoded;
  }
}

} // namespace pessoa::cli

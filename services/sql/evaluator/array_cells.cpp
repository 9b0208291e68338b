#include "services/sql/evaluator/array_cells.hpp"

#include "schema/base/json_string.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/types/array_text.hpp"

#include <charconv>
#include <map>

namespace pessoa::sql {

// Its name is that of format_type(), as in "timestamp(3) with time zone[]". Boxes have semicolons between them.
std::optional<types::data_type> array_element_type(const types::data_type& described) {
  using enum types::data_kind;
  static const std::map<std::string, types::data_type> known{
      {"boolean", {boolean}},
      {"smallint", {integer, 16}},
      {"integer", {integer, 32}},
      {"bigint", {integer, 64}},
      {"real", {floating, 32}},
      {"double precision", {floating, 64}},
      {"numeric", {decimal}},
      {"text", {text}},
      {"character varying", {text}},
      {"character", {.kind = text, .is_padded = true}},
      {"bytea", {.kind = bytes, .is_hex = true}},
      {"uuid", {uuid}},
      {"date", {date}},
      {"time without time zone", {time}},
      {"timestamp without time zone", {timestamp}},
      {"timestamp with time zone", {.kind = timestamp, .has_zone = true}},
      {"interval", {interval}},
      {"json", {json}},
      {"jsonb", {json}}};
  if (described.kind == list && described.name.ends_with("[]")) return described.parts.at(0).type;
  if (described.kind != other || !described.name.ends_with("[]") || described.name == "box[]")
    return std::nullopt;
  auto name = described.name.substr(0, described.name.size() - 2);
  if (const auto begin = name.find('('), end = name.find(')'); begin < end && end != std::string::npos)
    name.erase(begin, end + 1 - begin);
  const auto found = known.find(name);
  return found != known.end() ? found->second : types::data_type{.kind = other, .name = name};
}

json_tree read_array(const value& cell, const types::data_type& element) {
  if (const auto* tree = std::get_if<json_tree>(&cell); tree != nullptr && tree->text.starts_with('['))
    return *tree;
  const auto text = to_text(cell);
  const auto write = [kind = element.kind](std::string& out, std::string_view each) {
    using enum types::data_kind;
    if (kind == boolean)
      out += types::parse_boolean(each).value_or(false) ? "true" : "false";
    else if (kind == json || ((kind == integer || kind == floating) && types::split_number(each)))
      out += each;
    else
      append_json_string(out, each);
  };
  auto json = types::array_as_json(text.starts_with('[') ? text.substr(text.find('=') + 1) : text, write);
  if (!json) throw data_error{describe(cell) + " is not a list"};
  return {std::move(*json)};
}

value array_element(const value& cell, const types::data_type& element, std::span<const int64_t> subscripts) {
  // The bounds, as in [0:1][1:3]={...}, and the opening brackets tell the dimensions.
  const auto text = to_text(cell);
  const char opening = std::holds_alternative<json_tree>(cell) ? '[' : '{';
  const auto bounds = std::string_view{text}.substr(0, text.find(opening));
  if (text.find_first_not_of(opening, bounds.size()) != bounds.size() + subscripts.size()) return {};
  value out = read_array(cell, element);
  for (size_t at = 0; const auto subscript : subscripts) {
    int64_t first = 1;
    if (const auto bound = bounds.find('[', at); bound != std::string_view::npos) {
      at = bound + 1;
      std::from_chars(bounds.data() + at, bounds.data() + bounds.size(), first);
    }
    if (subscript < first || first < INT32_MIN || subscript - first > INT32_MAX
        || !std::holds_alternative<json_tree>(out))
      return {};
    out = part_of(*text_in(out), {{}, static_cast<int32_t>(subscript - first)}, "an array");
  }
  return out;
}

} // namespace pessoa::sql

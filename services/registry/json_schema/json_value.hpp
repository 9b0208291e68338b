// Reads JSON without converting its numbers. Our JSON libraries round them, or refuse those beyond a double's range.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::registry::json_schema {

// Appends the text without the white space between its tokens. Error: invalid_record, unless it is one JSON value in
// UTF-8 within nesting_max.
result<void> append_compact(std::string_view text, std::string& json);

struct json_value {
  enum class kind : uint8_t { null, boolean, number, string, array, object };

  kind is = kind::null;
  std::string name;              // of a member
  std::string text;              // a string without escapes, a literal, or exact_number::text()
  std::vector<json_value> parts; // elements, or members in the order of their names

  // Null unless this is an object with that member.
  [[nodiscard]] const json_value* find(std::string_view member) const;
  // The same for equal values.
  [[nodiscard]] std::string normal_form() const;
};

// Error: invalid_argument, also for a repeated member.
result<json_value> parse_json(std::string_view text);

// For messages: in quotes, with escapes, and cut if it is long. Requires: UTF-8.
std::string quoted_excerpt(std::string_view text);
std::string excerpt(std::string_view text);

} // namespace pessoa::registry::json_schema

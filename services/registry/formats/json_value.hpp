// A JSON value whose numbers keep their text, and whose objects keep repeated members.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::registry {

enum class json_kind : uint8_t { null, boolean, number, string, array, object };

struct json_value {
  json_kind is = json_kind::null;
  std::string name; // as a member of an object
  std::string text; // of a string or a number, or "true" or "false"
  std::vector<json_value> children;
};

// Error: invalid_record, also for more than nesting_max levels.
result<json_value> parse_json_value(std::string_view json);
// The same, but it reuses the memory of `root`, whose content is unspecified after an error.
result<void> parse_json_value_into(std::string_view json, json_value& root);

} // namespace pessoa::registry

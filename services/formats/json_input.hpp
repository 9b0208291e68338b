// Turns one JSON object of the input into a record. The object either describes the record, as `consume -f json`
// prints it, or is the record's value.
#pragma once

#include "schema/base/result.hpp"
#include "schema/batch/record.hpp"
#include "schema/remedy_wording.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::formats {

// A record that owns its bytes.
struct json_record {
  struct header {
    std::string key;
    std::optional<std::string> value;
  };
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<header> headers;
  std::optional<int32_t> partition;
  // It has an offset, so its partition is where it was, and not a choice: the partitions of that topic, or 0 if not told.
  std::optional<int32_t> exported_partitions = {};
  timestamp time = no_timestamp;
  bool has_string_key = false, has_string_value = false; // the input had a string there, and not other JSON
};

// Reads {"key","value","headers","timestamp","partition"}, and what an export adds: "topic", "offset" and "partitions". A key
// or value is a string, null, {"base64":"..."}, or any other JSON, which keeps its bytes. Strict, so that a slip ("vlaue") does
// not become a null: unknown fields and a missing value are errors. It also reads a line of `kcat -J`.
// Error: invalid_record.
result<json_record> parse_json_record(std::string_view text,
                                      remedy_wording wording = remedy_wording::command);

// The whole object is the value, byte for byte. `key_field` names the member that is the key; "a.b" is member b of
// member a, unless a member has that very name. Error: invalid_record, also for a missing or duplicate key field.
result<json_record> parse_json_value(std::string_view text, const std::optional<std::string>& key_field,
                                     remedy_wording wording = remedy_wording::command);

// For the error about a key field that is not among `names`: the nearest of them, or the first few.
std::string suggest_field(std::string_view wanted, const std::vector<std::string_view>& names);

} // namespace pessoa::formats

// The types of an Avro schema, as a graph: a named type is one node, however often it is used.
#pragma once

#include "services/registry/formats/json_value.hpp"

#include <array>
#include <map>
#include <set>

namespace pessoa::registry::avro {

// The primitive types come first.
enum class kind : uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  fixed,
  array,
  map,
  choice, // a union
};
inline constexpr std::array<std::string_view, 14> kind_names{"null",   "boolean", "int",    "long",   "float",
                                                             "double", "bytes",   "string", "record", "enum",
                                                             "fixed",  "array",   "map",    "union"};

enum class logical_kind : uint8_t {
  none,
  decimal,
  big_decimal,
  uuid,
  duration,
  date,
  time,
  instant,
  local_timestamp
};

struct type;

struct field {
  std::string name;
  std::set<std::string> aliases;
  const type* of = nullptr;
  std::optional<json_value> default_value;
};

struct type {
  kind is = kind::null;
  std::string name; // a named type's full name; otherwise that of its kind
  std::set<std::string> aliases;

  std::vector<field> fields;
  std::vector<std::string> symbols;
  std::map<std::string, size_t, std::less<>> positions; // of the fields or symbols
  bool has_default_symbol = false;
  size_t size = 0;             // of a fixed
  const type* items = nullptr; // of an array or a map
  std::vector<const type*> branches;

  logical_kind logical = logical_kind::none;
  int32_t precision = 0;
  int32_t scale = 0; // the digits behind the point, of a decimal or of a time's seconds

  [[nodiscard]] bool is_named() const { return is >= kind::record && is <= kind::fixed; }
  [[nodiscard]] std::vector<std::string> field_names() const {
    std::vector<std::string> names;
    names.reserve(fields.size());
    for (const auto& each : fields)
      names.push_back(each.name);
    return names;
  }
  [[nodiscard]] std::string_view short_name() const {
    return std::string_view{name}.substr(name.rfind('.') + 1);
  }
};

} // namespace pessoa::registry::avro

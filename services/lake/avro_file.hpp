// Avro's container files, in which Iceberg keeps its manifests.
#pragma once

#include "services/lake/schema_json.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace pessoa::lake {

// Appends values in Avro's binary encoding.
struct avro_output {
  std::string bytes;

  void number(int64_t value);
  void text(std::string_view value);
  // Begins a value of a union of null and another type, and returns `is_present`.
  bool optional(bool is_present) {
    number(is_present ? 1 : 0);
    return is_present;
  }
  template <class Items, class Write>
  void array(const Items& items, const Write& write) {
    if (!items.empty()) number(std::ssize(items));
    for (const auto& each : items)
      write(each);
    number(0);
  }
};

// `records` has `count` encoded records. They are compressed with deflate, which all readers know.
[[nodiscard]] std::string make_avro_file(const json& schema, std::map<std::string, std::string> properties,
                                         size_t count, std::string_view records);

// Visits each record as JSON, in which bytes are base64 and dates are text. Error: invalid_record, for a damaged file.
result<void> read_avro_file(std::string_view file, const std::function<result<void>(const json&)>& visit);

} // namespace pessoa::lake

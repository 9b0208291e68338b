// The schema ids that a topic accepts in its keys or values: the settings key.schema.ids and value.schema.ids.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa {

inline constexpr std::string_view key_guard_setting = "key.schema.ids",
                                  value_guard_setting = "value.schema.ids";

struct schema_guard {
  // The text must fit into a string of Kafka's protocol.
  static constexpr size_t ids_max = 2500;

  int64_t revision = 0;     // of the schema store when the ids were read
  std::vector<int32_t> ids; // ascending

  // "REVISION:ID,ID,...". Error: invalid_config, which names `setting`.
  static result<schema_guard> parse(std::string_view setting, std::string_view text);
  [[nodiscard]] std::string text() const;

  friend bool operator==(const schema_guard&, const schema_guard&) = default;
};

} // namespace pessoa

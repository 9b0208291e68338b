// The records of a coordinator's log, and the table that has the newest value of each key.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

namespace pessoa {

struct keyed_record {
  std::vector<uint8_t> key;
  std::optional<std::vector<uint8_t>> value; // nullopt: the key is removed
};

// Calls may block.
class table_view {
public:
  virtual ~table_view() = default;

  // Calls `visit` for each key that has the prefix and is not below `from`, in order of bytes, until it returns false.
  // `visit` must not call the table.
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;
  virtual result<void> scan(std::string_view prefix, std::string_view from, const visitor& visit) = 0;
  // The number of keys.
  [[nodiscard]] virtual uint64_t size() const = 0;
};

} // namespace pessoa

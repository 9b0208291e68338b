// A topic's description of its columns, as nodes store it. They do not parse it; services/types/ does.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace pessoa {

inline constexpr size_t columns_bytes_max = 128U << 10U;        // of one topic's JSON
inline constexpr size_t cluster_columns_bytes_max = 16U << 20U; // of all topics together
inline constexpr size_t publisher_bytes_max = 300;              // also of the owner

struct stored_columns {
  std::string publisher = {}; // "query totals"
  std::string owner = {};     // the principal that published it; empty on an open cluster
  std::string json = {};      // empty: there is no description
  friend bool operator==(const stored_columns&, const stored_columns&) = default;
};

// Error: invalid_argument, for a part that is too long, or a publisher that is missing or not printable.
result<void> check_stored_columns(const stored_columns& columns);

// An immutable value that is cheap to copy.
class shared_columns {
public:
  shared_columns() = default;
  explicit shared_columns(stored_columns columns);

  [[nodiscard]] bool empty() const { return columns_ == nullptr; }
  [[nodiscard]] const stored_columns& get() const;
  // Equal for equal values, on every machine. 0 if it is empty.
  [[nodiscard]] uint64_t digest() const { return digest_; }

  friend bool operator==(const shared_columns& left, const shared_columns& right) {
    return left.columns_ == right.columns_ || left.get() == right.get();
  }

private:
  std::shared_ptr<const stored_columns> columns_;
  uint64_t digest_ = 0;
};

} // namespace pessoa

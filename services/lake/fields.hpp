// The columns of an Iceberg table, and their values. It needs no library, because the Parquet module includes it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::lake {

enum class type_kind : uint8_t {
  boolean,
  int32,
  int64,
  float32,
  float64,
  date,
  timestamp,
  instant, // timestamptz
  string,
  uuid,
  binary,
  decimal,
  record,
  list,
  map
};

struct field {
  std::string name;
  type_kind kind = type_kind::string;
  int32_t id = 0;                   // 0: not assigned yet
  int32_t precision = 0, scale = 0; // of a decimal
  bool is_required = false;
  bool is_json = false;     // a string with any JSON value
  std::vector<field> parts; // a record's fields, a list's element, or a map's key and value
  std::string comment = {}; // that another writer has given it

  [[nodiscard]] bool is_nested() const { return kind >= type_kind::record; }
  friend bool operator==(const field&, const field&) = default;
};
using fields = std::vector<field>;

// A value of a field. Only the member for its kind counts.
struct cell {
  bool is_null = true;
  __int128_t integer = 0; // also a boolean, days, microseconds, or a decimal's units
  double real = 0;
  std::string text;        // also bytes
  std::vector<cell> parts; // of a map: keys and values in turn

  void set_integer(__int128_t value) {
    is_null = false;
    integer = value;
  }
  void set_text(std::string_view value) {
    is_null = false;
    text.assign(value);
  }
};
using row = std::vector<cell>;

inline std::optional<size_t> index_of(const fields& all, std::string_view name) {
  for (size_t i = 0; i < all.size(); ++i)
    if (all[i].name == name) return i;
  return std::nullopt;
}

inline std::optional<size_t> index_of(const fields& all, int32_t id) {
  for (size_t i = 0; i < all.size(); ++i)
    if (all[i].id == id) return i;
  return std::nullopt;
}

} // namespace pessoa::lake

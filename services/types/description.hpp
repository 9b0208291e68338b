// The description of a topic's records: the one type for all its writers and readers. docs/reference/columns.md
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::types {

enum class data_kind : uint8_t {
  json, // any value; also a type that is unknown to the writer, or to this release
  boolean,
  integer,
  decimal,
  floating,
  text,
  bytes,
  uuid,
  date,
  time,
  timestamp,
  interval,
  enumeration,
  list,
  map, // its keys are text
  record,
  other // the text of a type that is none of these, and that need not compare as text does
};
[[nodiscard]] std::string_view name_of(data_kind kind);

struct described_column;

// Each kind uses only some of the fields.
struct data_type {
  data_kind kind = data_kind::json;
  int32_t bits = 64;                     // integer: 16, 32 or 64; floating: 32 or 64
  std::optional<int32_t> precision = {}; // decimal: all digits; time and timestamp: those of the fraction
  std::optional<int32_t> scale = {};     // decimal; none: each value has its own
  std::optional<int32_t> length = {};    // text: the most characters
  bool is_padded = false;                // text: trailing spaces mean nothing
  bool has_zone = false;                 // timestamp: an instant
  bool is_hex = false;                   // bytes: "\x0a" in place of base64
  std::string name = {};                 // enumeration, other: the writer's name for it, for people
  std::vector<std::string> labels = {};  // enumeration, in ascending order
  // record: its fields; list and map: one without a name, for the elements
#ifdef __clang__ // it needs the complete type for an initializer, and g++ warns without one
  std::vector<described_column> parts;
#else
  std::vector<described_column> parts = {};
#endif

  friend bool operator==(const data_type& left, const data_type& right);
};

struct described_column {
  std::string name;
  data_type type = {};
  bool is_nullable = true;
  // As JSON, for records that lack the member. Only a schema of the registry gives one; it is never published.
  std::optional<std::string> default_json = {};

  friend bool operator==(const described_column&, const described_column&) = default;
};

// A member of the JSON object that is a record's key.
struct key_member {
  std::string name;
  // The column that has an equal value, which may be spelt otherwise (7.50 for 7.5), and is NULL if the member is. Empty:
  // none has, not even one with the member's name.
  std::string column;
  // The column is a time so much later than the member, as a window's end is.
  int64_t column_later_ms = 0;

  friend bool operator==(const key_member&, const key_member&) = default;
};

inline constexpr std::string_view debezium_envelope = "debezium";

struct record_description {
  std::vector<described_column> columns = {};
  // None: the records have no key, or it is unknown. Empty: all records are versions of one row, with the key {}.
  std::optional<std::vector<key_member>> key = {};
  // Records may have further members, as those of a `*` over a topic without a description do.
  bool is_open = false;
  // Each record is a change event of Debezium, and the rest describes the row in it. The topic is a table. See envelope.hpp.
  bool has_envelope = false;

  // Null if there is none of exactly this name.
  [[nodiscard]] const described_column* find(std::string_view name) const;

  friend bool operator==(const record_description&, const record_description&) = default;
};

// For people: "decimal(10,2)", "list of text".
[[nodiscard]] std::string to_string(const data_type& type);

// The published form has no defaults.
[[nodiscard]] std::string encode_description(const record_description& description,
                                             bool with_defaults = false);
// Any writer of the topic may have stored the text. Defaults and unknown members are ignored. Error: invalid_argument, with the place.
result<record_description> decode_description(std::string_view json);

} // namespace pessoa::types

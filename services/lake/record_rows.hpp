// Turns records into rows. A value that fits no column goes into `_rest`, in the shape of the record; see misfits.hpp. Pure.
#pragma once

#include "services/lake/record_resolver.hpp"
#include "services/lake/results.hpp"
#include "services/lake/scalars.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::lake {

// The sink's own columns. The last three are added when a record needs them. Spark refuses a table with a column _partition.
inline constexpr const char *partition_column = "_topic_partition", *offset_column = "_offset",
                            *timestamp_column = "_timestamp", *key_column = "_key",
                            *headers_column = "_headers", *rest_column = "_rest";
inline constexpr const char *value_column = "_value", *key_bytes_column = "_key_bytes",
                            *timestamp_ms_column = "_timestamp_ms";

// Without ids.
[[nodiscard]] fields first_columns();
// No member of a value gets a column of such a name, in any case.
[[nodiscard]] bool is_reserved_name(std::string_view name);
// The field of this name, or else of this name in another case, since Iceberg's readers take those for one.
[[nodiscard]] std::optional<size_t> find_field(const fields& all, std::string_view name);
[[nodiscard]] bool holds_exactly(const field& of, const json_value& value);

// A record, with its value parsed once.
struct parsed_record {
  parsed_record() = default;
  explicit parsed_record(const client::received& from) { assign(from); }
  // Reuses the memory of the value before.
  void assign(const client::received& from);

  const client::received* record = nullptr;
  std::optional<json_value> object; // none: a tombstone, or a value that is no JSON object
};

// The reason why no row can hold the record; empty if one can.
[[nodiscard]] std::string why_unstorable(const client::received& record, bool is_keyed);
// Adds those of the sink's optional columns that the record needs, without ids. A table with fields gets the one for
// values that are no objects only if it keeps misfits.
void add_needed_columns(const parsed_record& from, bool keeps_misfits, fields& columns);
[[nodiscard]] bool has_fields(const fields& columns);

class row_layout {
public:
  // Error: blocked, if somebody has altered one of the sink's own columns.
  static result<row_layout> make(fields columns);

  [[nodiscard]] const fields& columns() const { return columns_; }

  enum class outcome : uint8_t { complete, has_rest, lacks_column };
  // With lacks_column the row is unusable, and add_needed_columns() helps. Requires: the record has a value.
  outcome fill(const parsed_record& from, row& into) const;
  // A row of another layout. Values of a changed column, and those in `_rest`, are fitted again. `defaults` are for
  // fields that `before` lacks.
  void migrate(const row_layout& before, row& from, row& into, const field_defaults& defaults = {}) const;

  // -- of a row ---
  struct origin {
    int32_t partition = 0;
    int64_t offset = 0, timestamp_ms = 0;
    std::optional<std::string_view> key;
  };
  [[nodiscard]] origin origin_of(const row& values) const;
  // The columns that origin_of() needs.
  [[nodiscard]] row_layout origin_layout() const;
  [[nodiscard]] size_t rest_index() const { return *rest_; }

private:
  explicit row_layout(fields columns);
  void fill_members(const json_value& object, row& into) const;
  void keep_json_nulls(const client::received& record, row& into) const;

  fields columns_;
  std::vector<bool> is_own_;
  std::optional<size_t> partition_, offset_, timestamp_, key_, headers_, rest_, value_, key_bytes_,
      timestamp_ms_;
};

} // namespace pessoa::lake

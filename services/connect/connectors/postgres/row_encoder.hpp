// Rows as JSON. Integers, finite floats, booleans and JSON keep their type, and most arrays are lists; all else is PostgreSQL's text.
#pragma once

#include "services/connect/connectors/postgres/pgoutput.hpp"

namespace pessoa::connect {

// The id of a built-in type that has a form of its own in JSON; 0 for the others.
uint32_t json_type_named(std::string_view name);

// The id of the elements of an array type that can be a list; 0 for the other types.
uint32_t list_element_of(uint32_t type);

// The parts that a schema will encode. They have bytes in base64 and timestamps in RFC 3339, as encoders take them.
struct schema_forms {
  bool keys = false, values = false;
};

class row_encoder {
public:
  row_encoder() = default;
  // Arrays stay text without `has_lists`, for a schema, and in the columns of the key.
  row_encoder(schema_forms forms, bool has_lists) : forms_(forms), has_lists_(has_lists && !forms.values) {}

  void add_column(std::string_view name, uint32_t type);
  // False if there is no such column.
  bool add_key(std::string_view name);

  // A cell that rows have, and records do not.
  void skip_column(std::string_view name) { columns_.push_back({std::string{name}, {}, form::skipped}); }
  [[nodiscard]] bool is_skipped(size_t index) const { return columns_[index].is == form::skipped; }

  [[nodiscard]] size_t columns() const { return columns_.size(); }
  [[nodiscard]] const std::string& column_name(size_t index) const { return columns_[index].name; }
  // Both require a cell for each column. Cells without a text are null.
  [[nodiscard]] std::string key(const pgoutput::row& cells) const;
  [[nodiscard]] std::string value(const pgoutput::row& cells) const;
  [[nodiscard]] bool has_whole_key(const pgoutput::row& cells) const;
  // A JSON array of the columns that have JSON's null, which a value cannot tell from NULL; empty if there is none.
  [[nodiscard]] std::string json_nulls(const pgoutput::row& cells) const;

private:
  enum class form : uint8_t { text, boolean, real, verbatim, bytes, timestamp, skipped };
  struct column {
    std::string name, member; // "id", "\"id\":"
    form is;                  // of a list: that of its elements
    bool is_list = false;
  };
  static void append_text(std::string& out, form is, std::string_view text, bool for_schema);
  void append(std::string& out, size_t index, const pgoutput::cell& given, bool for_schema) const;

  schema_forms forms_;
  bool has_lists_ = false;
  std::vector<column> columns_;
  std::vector<size_t> key_;
  size_t frame_bytes_ = 2;
};

} // namespace pessoa::connect

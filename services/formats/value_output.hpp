// Writes values that are JSON objects as JSON Lines or as the rows of a table: the reverse of json_input.hpp and
// csv_input.hpp. A record that does not fit is an error; no field is dropped unless the caller has chosen the columns.
#pragma once

#include "services/formats/csv_output.hpp"
#include "services/formats/json_members.hpp"
#include "services/formats/record_format.hpp"

#include <optional>
#include <set>

namespace pessoa::formats {

// The object with its own bytes, except that line breaks become spaces. Error: invalid_record; then `out` is unchanged.
result<void> append_json_line(std::string& out, std::string_view value);

struct csv_column {
  std::string name;
  char verb = 0; // of a format, for a part of the record; 0: the field `name` of its value
};
// "%k,id,address.city". Error: invalid_argument.
result<std::vector<csv_column>> parse_columns(std::string_view text);

class csv_writer {
public:
  // Without `columns`, the samples decide: all their fields, or key and value if none of them is a JSON object.
  csv_writer(std::vector<csv_column> columns, std::optional<std::string> null_text, csv_cells style);

  [[nodiscard]] bool takes_samples() const { return !is_chosen_ && !has_header_; }
  void add_sample(std::string_view value);
  // Fixes the columns. Empty if it was returned before, or if there were neither columns nor samples.
  std::string take_header();
  // Whether a record without a value would have only empty cells.
  [[nodiscard]] bool shows_only_fields() const;
  // Requires: take_header() has returned the header. Error: invalid_record; then `out` is unchanged.
  result<void> append_row(std::string& out, const placed_record& placed);
  // The chosen fields that no row has had.
  [[nodiscard]] std::vector<std::string> unseen_fields() const;

private:
  result<std::vector<json_member>> fields_of(const record_view& record) const;
  std::optional<std::string> field_text(const std::vector<json_member>& fields, const std::string& name);
  [[nodiscard]] std::optional<std::string> part_text(const placed_record& placed, char verb) const;

  std::vector<csv_column> columns_;
  std::optional<std::string> null_text_;
  csv_cells style_;
  bool is_chosen_;
  bool has_samples_ = false, has_header_ = false;
  std::set<std::string> seen_; // the fields of the samples, or the chosen ones that rows have had
};

} // namespace pessoa::formats

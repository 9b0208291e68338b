// Turns the rows of a table into records: each row becomes a JSON object with the header's names.
//
// Unless the options ask for numbers or dates, every cell becomes a string, so 007 stays and a field has one type in all records.
// A short row gets empty cells, and a long one is an error; no cell is dropped or moved to another column.
#pragma once

#include "services/formats/column_advice.hpp"
#include "services/formats/csv_layout.hpp"
#include "services/formats/csv_summaries.hpp"
#include "services/formats/json_input.hpp"
#include "services/types/form_survey.hpp"

#include <utility>

namespace pessoa::formats {

class csv_table {
public:
  csv_table(csv_layout layout, input_options options);

  // Consumes `text` up to the end of the next record; nullopt if the text ran out first. `last`: no text follows.
  // Errors: invalid_argument and message_too_large, with the line.
  result<std::optional<json_record>> parse_record(std::string_view& text, bool last);
  [[nodiscard]] uint64_t record_line() const { return record_line_; }
  [[nodiscard]] uint64_t next_line() const { return parser_.line(); }
  [[nodiscard]] bool has_header() const { return !names_.empty(); }
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // The columns without a name in the header that have got one, because they have values.
  [[nodiscard]] const std::vector<size_t>& unnamed_columns() const { return unnamed_columns_; }
  // Error: invalid_argument, if the rows so far leave two readings of a number.
  [[nodiscard]] result<void> check_numbers() const;
  // Warns of the dates, amounts and empty cells that the rows so far have stored as text. No warning comes twice.
  void warn_of_columns();
  // Messages about skipped rows and invented names, since the last call.
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
  struct column_state {
    std::string json_name; // with its colon
    std::optional<declared_column> declared;
    cell_converter converter;
    types::form_survey survey;                     // of the cells that were not converted
    bool has_numbers = false, has_strings = false; // so far
    bool has_digits = false, has_words = false,
         has_gaps = false; // among the strings: numbers, other text, empty cells
    bool has_empty_text = false, has_warned_of_gaps = false;
    std::set<std::string, std::less<>> null_words; // its cells such as NA, which -Z would erase
  };

  void set_name(size_t column, std::string name);
  [[nodiscard]] std::string invented_name(size_t column) const;
  void invent_name(size_t column);
  result<size_t> column_for(const std::string& wanted, const std::string& purpose, uint64_t line);
  result<void> find_flagged_columns(uint64_t line);
  result<void> append_cell(std::string& out, size_t column, std::string_view text, uint64_t line);
  void warn_of_gaps(size_t column, std::string_view text, uint64_t line);
  result<void> read_header(const csv_row& row);
  [[nodiscard]] result<void> check_cell_count(const csv_row& row) const;
  [[nodiscard]] bool repeats_header(const csv_row& row) const;
  [[nodiscard]] bool is_empty(const csv_row& row) const;
  result<bool> next_data_row(std::string_view& text, bool last);
  [[nodiscard]] totals_policy policy_for(summary_finder::verdict kind) const;
  result<void> leave_out(uint64_t line, summary_finder::verdict kind);
  [[nodiscard]] column_advice advise() const;
  result<json_record> to_record(const csv_row& row);

  csv_layout layout_;
  input_options options_;
  csv_parser parser_;
  std::vector<std::string> header_; // up to the last name
  std::vector<std::string> names_;  // empty for a column that has neither a name nor, so far, a value
  std::vector<size_t> unnamed_columns_;
  std::vector<column_state> columns_;
  std::optional<size_t> key_column_;
  std::optional<summary_finder> summaries_;        // once there is a header
  std::optional<csv_row> held_;                    // totals, unless a record follows
  std::optional<summary_finder::verdict> waiting_; // of the parser's row, while the held one goes first
  uint64_t record_line_ = 0;
  size_t record_bytes_ = 0; // of the last one
  bool padded_ = false;     // the header has spaces at every delimiter, so spaces around cells are layout
  bool quotes_all_ = false; // so does the header, so a quoted empty cell is no more than an empty one
  bool has_records_ = false;
  bool follows_empty_row_ = false;
  bool warned_of_repeated_header_ = false;
  size_t skipped_rows_ = 0;
  bool warned_of_gaps_ = false;
  std::vector<std::string> warnings_;
  std::vector<std::string> advice_; // the last that was given
};

} // namespace pessoa::formats

// Turns the rows of a table into records: each row becomes a JSON object with the header's names.
//
// Unless the options ask for numbers or dates, every cell becomes a string, so 007 stays and a field has one type in all records.
// A row that does not match the header is an error; no cell is dropped or moved to another column.
#pragma once

#include "services/formats/csv_layout.hpp"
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
  [[nodiscard]] uint64_t record_line() const { return parser_.row().line; }
  [[nodiscard]] uint64_t next_line() const { return parser_.line(); }
  [[nodiscard]] bool has_header() const { return !names_.empty(); }
  [[nodiscard]] const std::vector<std::string>& names() const { return names_; }
  // Warns of the dates, amounts and empty cells that the rows so far have stored as text. No warning comes twice.
  void warn_of_columns();
  // Messages about skipped or doubtful rows and invented names, since the last call.
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
  struct running_sum {
    char decimal_mark;
    double sum = 0;
    size_t terms = 0;
  };
  struct column_state {
    running_sum sums[2] = {{'.'}, {','}};
    std::optional<declared_column> declared;
    cell_converter converter;
    types::form_survey survey;                     // of the cells that were not converted
    bool has_numbers = false, has_strings = false; // so far
    bool has_digits = false, has_words = false,
         has_gaps = false; // among the strings: numbers, other text, empty cells
    bool has_empty_text = false, has_warned_of_gaps = false;
    std::set<std::string, std::less<>> null_words; // its cells such as NA, which -Z would erase
  };

  [[nodiscard]] result<size_t> column_for(const std::string& wanted, const std::string& purpose,
                                          uint64_t line) const;
  result<void> find_flagged_columns(uint64_t line);
  result<void> append_cell(std::string& out, size_t column, std::string_view text, uint64_t line);
  void warn_of_gaps(size_t column, std::string_view text, uint64_t line);
  result<void> read_header(const csv_row& row);
  [[nodiscard]] result<void> check_cell_count(const csv_row& row) const;
  [[nodiscard]] bool repeats_header(const csv_row& row) const;
  bool repeats_sum(const csv_row& row, bool has_label);
  result<bool> skips_totals(const csv_row& row);
  void warn_unless_data(const csv_row& row);
  result<json_record> to_record(const csv_row& row);

  csv_layout layout_;
  input_options options_;
  csv_parser parser_;
  std::vector<std::string> names_; // empty for a column without a name, which must hold no values
  std::vector<column_state> columns_;
  std::optional<size_t> key_column_;
  bool padded_ = false; // the header has spaces at every delimiter, so spaces around cells are layout
  bool has_records_ = false;
  bool is_in_totals_ = false; // the row at hand looks like a row of totals
  bool warned_of_repeated_header_ = false;
  bool warned_of_totals_ = false;
  bool warned_of_gaps_ = false;
  std::vector<std::string> warnings_;
  std::vector<std::string> advice_; // the last that was given
};

} // namespace pessoa::formats

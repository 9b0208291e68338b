// Finds the rows of a table that speak about its records: totals and notes.
#pragma once

#include "services/formats/csv_parser.hpp"

#include <array>

namespace pessoa::formats {

// A number, an amount, a date or a time: digits, and no letter.
bool has_only_figures(const csv_cell& cell);

class summary_finder {
public:
  enum class verdict : uint8_t {
    record,
    totals,
    totals_if_last, // it has the sums of the rows above it, without a label that says so
    note
  };
  explicit summary_finder(size_t columns) : columns_(columns) {}

  // For each row below the header, in order. Requires: the row has a cell.
  verdict judge(const csv_row& row, bool follows_empty_row);

private:
  struct running_sum {
    char decimal_mark;
    double sum = 0;
    double subtotal = 0; // since the last totals
    size_t terms = 0;
  };
  struct comparison {
    size_t amounts = 0, sums = 0; // cells; the second are those that equal their column's sum
    bool is_beyond_chance = false, has_subtotal = false;
  };

  [[nodiscard]] bool is_note(const csv_row& row, bool follows_empty_row) const;
  [[nodiscard]] comparison compare_with_sums(const csv_row& row) const;
  void add_to_sums(const csv_row& row);
  void begin_group();

  struct column_sums {
    std::array<running_sum, 2> by_mark{{{'.'}, {','}}};
  };
  std::vector<column_sums> columns_;
  bool has_records_ = false, has_words_in_first_column_ = false, has_short_rows_ = false,
       has_amounts_ = false;
};

} // namespace pessoa::formats

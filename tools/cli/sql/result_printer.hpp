// Prints the results of a query that ends. JSON Lines leave at once, and so does CSV unless a star hides its columns.
#pragma once

#include "services/formats/csv_output.hpp"
#include "services/program/console.hpp"
#include "services/sql/execution/result_grid.hpp"

namespace pessoa::cli {

enum class result_format : uint8_t { table, json_lines, csv };
result<result_format> parse_result_format(const std::string& text);

class result_printer {
public:
  // The references outlive it.
  result_printer(const sql::plan& of, result_format format, formats::csv_cells cells,
                 sql::memory_budget& memory, program::console& term);

  // Throws sql::query_failure.
  void add(sql::values result);
  void finish();

private:
  void print_csv_header();
  void print_csv_row(const sql::values& cells);
  void print_table();

  const sql::plan& plan_;
  result_format format_;
  formats::csv_cells cells_;
  program::console& term_;
  bool has_star_;
  sql::result_grid grid_;
  bool has_header_ = false;
};

} // namespace pessoa::cli

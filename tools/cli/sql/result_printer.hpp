// Prints the results of a query that ends. JSON Lines leave at once, and so does CSV unless a star hides its columns.
#pragma once

#include "services/common/formats/csv_output.hpp"
#include "services/common/program/console.hpp"
#include "services/sql/execution/result_grid.hpp"

namespace pessoa::cli {

enum class result_format : uint8_t { table, json_lines, csv };
result<result_format> parse_result_format(const std::string& text);

class result_printer {
public:
  // The references outlive it.
  result_printer(const sql::plan& of, result_format format, csv_cells cells, sql::memory_budget& memory,
                 console& term);

  // Throws sql::query_failure.
  void add(sql::values result);
  void finish();

private:
  void print_csv_header();
  void print_csv_row(const sql::values& cells);
  void print_table();

  const sql::plan& plan_;
  result_format format_;
  csv_cells cells_;
  console& term_;
  bool has_star_;
  sql::result_grid grid_;
  bool has_header_ = false;
};

} // namespace pessoa::cli

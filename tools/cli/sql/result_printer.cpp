#include "tools/cli/sql/result_printer.hpp"

#include "schema/base/printable.hpp"
#include "schema/topic_config.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/sql/execution/result_row.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

// A longer cell does not widen all other rows.
constexpr size_t padded_width_max = 120;

struct table_column {
  size_t width = 0;
  bool has_only_numbers = true;
};

std::vector<std::string> table_cells(const sql::values& row) {
  std::vector<std::string> out;
  out.reserve(row.size());
  for (const auto& each : row)
    out.push_back(sql::is_null(each) ? "NULL" : printable(sql::to_text(each)));
  return out;
}

std::string table_line(const std::vector<std::string>& cells, const std::vector<table_column>& columns) {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    const auto [width, is_right] = columns[i];
    const auto padding = width - std::min(width, program::display_width(cells[i]));
    line.append(i > 0 ? 2 : 0, ' ').append(is_right ? padding : 0, ' ').append(cells[i]);
    if (!is_right && i + 1 < cells.size()) line.append(padding, ' ');
  }
  return line;
}

} // namespace

result<result_format> parse_result_format(const std::string& text) {
  if (text == "table") return result_format::table;
  if (text == "jsonl" || text == "json") return result_format::json_lines;
  if (text == "csv") return result_format::csv;
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not table, jsonl or csv"};
}

result_printer::result_printer(const sql::plan& of, result_format format, formats::csv_cells cells,
                               sql::memory_budget& memory, program::console& term)
    : plan_(of), format_(format), cells_(cells), term_(term),
      has_star_(std::ranges::any_of(of.columns, &sql::output_column::is_star)),
      grid_(of, memory, "add LIMIT, give --output jsonl") {}

void result_printer::add(sql::values result) {
  if (format_ == result_format::json_lines)
    return term_.data_line(sql::to_json_object(plan_, std::move(result)));
  if (format_ == result_format::table || has_star_) return grid_.add(std::move(result));
  print_csv_header();
  result.resize(plan_.columns.size());
  print_csv_row(result);
}

void result_printer::finish() {
  if (format_ == result_format::table) print_table();
  if (format_ == result_format::csv) {
    print_csv_header();
    for (size_t i = 0; i < grid_.size(); ++i)
      print_csv_row(grid_.row_at(i));
  }
  term_.flush();
}

void result_printer::print_csv_header() {
  if (std::exchange(has_header_, true)) return;
  if (const auto names = grid_.columns(); !names.empty()) print_csv_row({names.begin(), names.end()});
}

void result_printer::print_csv_row(const sql::values& cells) {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    if (i > 0) line += ',';
    if (!sql::is_null(cells[i])) formats::append_csv_cell(line, sql::to_text(cells[i]), cells_);
  }
  // Readers of CSV skip an empty line.
  term_.data_line(line.empty() ? "\"\"" : line);
}

void result_printer::print_table() {
  auto names = grid_.columns();
  std::vector<table_column> columns(names.size());
  auto widen = [&columns](const std::vector<std::string>& cells) {
    for (size_t i = 0; i < cells.size(); ++i)
      columns[i].width =
          std::max(columns[i].width, std::min(program::display_width(cells[i]), padded_width_max));
  };
  std::ranges::transform(names, names.begin(), printable);
  widen(names);
  for (size_t row = 0; row < grid_.size(); ++row) {
    const auto values = grid_.row_at(row);
    const auto cells = table_cells(values);
    widen(cells);
    for (size_t i = 0; i < cells.size(); ++i)
      if (!sql::is_null(values[i]) && !types::split_number(cells[i])) columns[i].has_only_numbers = false;
  }
  if (!names.empty()) term_.data_line(table_line(names, columns));
  for (size_t row = 0; row < grid_.size(); ++row)
    term_.data_line(table_line(table_cells(grid_.row_at(row)), columns));
  term_.flush();
  term_.say(program::format_count(grid_.size()) + (grid_.size() == 1 ? " row" : " rows"));
}

} // namespace pessoa::cli

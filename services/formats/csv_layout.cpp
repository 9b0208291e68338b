#include "services/formats/csv_layout.hpp"

#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/csv_output.hpp"
#include "services/formats/csv_summaries.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/formats/record_format.hpp"
#include "services/types/form_survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

namespace pessoa::formats {

namespace {

constexpr std::string_view usual_delimiters = ",;\t|";
constexpr size_t sampled_rows_max = 100;
constexpr size_t title_rows_max = 10;

struct sampled_row : csv_row {
  bool after_empty_row = false;
  size_t filled = 0; // cells that are not blank
};

// The sample, as one delimiter splits it.
struct csv_reading {
  char delimiter = ',';
  std::vector<sampled_row> rows; // without the empty ones
  size_t header = 0;             // index of rows
  size_t matching = 0;           // rows below the header that have its number of cells
  size_t shorter = 0;            // those with fewer, but several
  size_t ragged = 0;             // the others, and a row with broken quoting

  [[nodiscard]] uint64_t header_line() const { return rows[header].line; }
  [[nodiscard]] size_t columns() const { return rows.empty() ? 0 : rows[header].width(); }
  [[nodiscard]] bool plausible() const { return matching + shorter > ragged || (header == 0 && ragged == 0); }
  [[nodiscard]] size_t misfits() const { return shorter + ragged; }
};

// A number, an amount, a date or a time: digits, and no letter or other script.
bool is_numeric(const csv_cell& cell) {
  auto has = [&](auto test) { return std::any_of(cell.text.begin(), cell.text.end(), test); };
  return has([](unsigned char c) { return c >= '0' && c <= '9'; })
         && !has([](unsigned char c) { return c >= 0x80 || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z'); });
}

bool is_year(const csv_cell& cell) {
  auto text = trim_blanks(cell.text);
  return text.size() == 4 && text.find_first_not_of("0123456789") == std::string_view::npos && text >= "1900"
         && text <= "2100";
}

bool has_numbers(const csv_row& row) { return std::any_of(row.cells.begin(), row.cells.end(), is_numeric); }

// Excel's first line "sep=;", which may be quoted or padded with delimiters.
std::optional<char> declared_delimiter(std::string_view sample) {
  auto line = sample.substr(0, sample.find_first_of("\r\n"));
  if (line.starts_with('"')) line.remove_prefix(1);
  if (line.size() < 5 || !(line.starts_with("sep=") || line.starts_with("SEP="))) return std::nullopt;
  if (line.find_first_not_of(std::string{line[4], '"', ' '}, 5) != std::string_view::npos)
    return std::nullopt;
  return is_valid_delimiter(line[4]) ? std::optional{line[4]} : std::nullopt;
}

std::optional<char> delimiter_after_first_cell(std::string_view sample) {
  sample.remove_prefix(std::min(sample.find_first_not_of("\r\n"), sample.size()));
  if (sample.starts_with('"')) sample.remove_prefix(std::min(sample.find('"', 1), sample.size()));
  return find_usual_delimiter(sample.substr(0, sample.find_first_of("\r\n")));
}

// The index of the first row that is no title.
size_t find_header(const std::vector<sampled_row>& rows) {
  size_t header = 0;
  // A title is one cell. The header of a table whose first column has no name may be one too, but over the last column.
  auto is_title = [&](size_t i) {
    if (rows[i].filled != 1) return false;
    return rows[i].width() != 2 || rows[i + 1].width() != 2 || rows[i + 1].after_empty_row;
  };
  while (header + 1 < rows.size() && header < title_rows_max && is_title(header))
    ++header;
  if (rows[header].width() < 2) return 0;
  // One row of several cells ("Exported:,2026-12-25") is a title too, if an empty row and a wider table follow.
  for (size_t i = header + 1; i + 1 < rows.size() && i <= title_rows_max; ++i) {
    if (rows[i].filled == 1) continue;
    bool begins_table = rows[i].after_empty_row && rows[i].width() > rows[header].width()
                        && rows[i].width() <= rows[i + 1].cells.size() && !has_numbers(rows[i]);
    return begins_table ? i : header;
  }
  return header;
}

csv_reading read_sample(std::string_view sample, bool complete, char delimiter, uint64_t first_line,
                        bool skip_titles) {
  csv_reading reading{delimiter};
  csv_parser parser{delimiter, first_line};
  for (bool after_empty_row = false; reading.rows.size() < sampled_rows_max;) {
    auto parsed = parser.parse_row(sample, complete);
    if (!parsed) ++reading.ragged;
    if (!parsed || !*parsed) break;
    auto& cells = parser.row().cells;
    auto filled = std::count_if(cells.begin(), cells.end(), [](auto& cell) { return !cell.blank(); });
    if (filled > 0) reading.rows.push_back({parser.row(), after_empty_row, static_cast<size_t>(filled)});
    after_empty_row = filled == 0;
  }
  if (reading.rows.empty()) return reading;
  if (skip_titles) reading.header = find_header(reading.rows);
  auto& header = reading.rows[reading.header];
  for (size_t i = reading.header + 1; i < reading.rows.size(); ++i) {
    auto& row = reading.rows[i];
    bool matches = row.cells.size() >= header.width() && row.width() <= header.cells.size();
    const bool is_shorter = row.cells.size() > 1 && row.cells.size() < header.width();
    ++(matches ? reading.matching : is_shorter ? reading.shorter : reading.ragged);
  }
  return reading;
}

// Requires: `readings` is not empty. An implausible reading is returned only so that its ragged row gets reported.
result<csv_reading> choose_reading(std::vector<csv_reading> readings, remedy_wording wording) {
  auto rank = [](const csv_reading& r) {
    return std::tuple{!r.plausible(), r.header_line(), r.misfits(), SIZE_MAX - r.columns()};
  };
  std::stable_sort(readings.begin(), readings.end(), [&](auto& a, auto& b) { return rank(a) < rank(b); });
  auto& best = readings.front();
  for (size_t i = 1; i < readings.size(); ++i) {
    auto& other = readings[i];
    if (!other.plausible() || other.header_line() != best.header_line()) break;
    if (other.misfits() > best.misfits() && other.columns() <= best.columns()) continue;
    return csv_error(best.header_line(),
                     fmt::format("the delimiter may be '{0}' ({1} columns) or '{2}' ({3} columns); give "
                                 "{4} '{0}' or {4} '{2}'",
                                 show_literal({&best.delimiter, 1}), best.columns(),
                                 show_literal({&other.delimiter, 1}), other.columns(),
                                 remedy_text(remedy_code::delimiter, wording)));
  }
  return std::move(best);
}

bool have_same_cells(const csv_row& a, const csv_row& b) {
  return std::ranges::equal(a.cells, b.cells, {}, &csv_cell::text, &csv_cell::text);
}

// Whether rows[at] has a word in a column that has figures below it, and mostly none between it and the header.
bool names_figures(const csv_reading& reading, size_t at) {
  const std::span rows{reading.rows};
  const auto above = rows.first(at).subspan(reading.header + 1), below = rows.subspan(at + 1);
  for (size_t column = 0; column < rows[at].cells.size(); ++column) {
    const auto has_figures = [column](const csv_row& row) {
      return column < row.cells.size() && has_only_figures(row.cells[column]);
    };
    const auto has_word = [&](const csv_row& row) {
      return column < row.cells.size() && !has_figures(row) && !row.cells[column].blank()
             && !types::is_null_word(row.cells[column].text);
    };
    // The last rows may be totals and notes.
    const auto figures = std::ranges::find_if(below, has_figures);
    const auto words = std::ranges::find_if(below, has_word);
    const bool has_figures_below = figures < words && std::none_of(words, below.end(), has_figures);
    if (has_word(rows[at]) && has_figures_below
        && 2 * std::ranges::count_if(above, has_figures) <= std::ssize(above))
      return true;
  }
  return false;
}

// A comment, or a sentence above a row that has no space behind its delimiters.
bool reads_as_title(const csv_row& first, const csv_row& second) {
  const auto is_spaced = [](const csv_row& row) {
    return row.cells.size() > 1 && row.cells[1].text.starts_with(' ');
  };
  return first.cells[0].text.starts_with("# ")
         || (is_spaced(first) && !is_spaced(second) && !second.cells.back().quoted);
}

// A later row that may be the header, with titles above it.
std::optional<size_t> find_rival_header(const csv_reading& reading) {
  const auto& rows = reading.rows;
  const auto second = reading.header + 1;
  for (size_t at = second; at + 1 < rows.size() && at <= title_rows_max; ++at) {
    if (has_numbers(rows[at]) || have_same_cells(rows[at], rows[reading.header])) continue;
    const bool stands_apart =
        rows[at].after_empty_row && !rows[at + 1].after_empty_row && has_numbers(rows[at + 1]);
    if (names_figures(reading, at)
        || (at == second
            && (stands_apart || reads_as_title(rows[reading.header], rows[at])
                || (reading.matching == 0 && rows[at].filled > 1))))
      return at;
  }
  return std::nullopt;
}

error two_headers(const csv_row& header, const csv_row& rival, bool is_next, remedy_wording wording) {
  const auto line_option = [wording](const csv_row& row) {
    return option_text("--header-line", wording, std::to_string(row.line));
  };
  auto message = fmt::format("this may be the header, or a title above the header in line {}; give {} or {}",
                             rival.line, line_option(header), line_option(rival));
  if (is_next && rival.width() <= header.width()) {
    std::string names;
    for (const auto& cell : std::span{header.cells}.first(header.width())) {
      append_csv_cell(names, trim_blanks(cell.text), csv_cells::exact);
      names += ',';
    }
    names.pop_back();
    message += fmt::format("; if line {} has units, give {} {}", rival.line, line_option(rival),
                           option_text("--columns", wording, names));
  }
  return csv_error(header.line, message);
}

bool is_export_of_console(const csv_row& header) {
  constexpr std::array<std::string_view, 6> names{"partition", "offset", "timestamp",
                                                  "key",       "value",  "headers"};
  return std::ranges::equal(header.cells, names, {}, &csv_cell::text);
}

// Rejects a detected header that may just as well be data or a title.
result<void> check_header(const csv_reading& reading, bool complete, remedy_wording wording) {
  const auto option = remedy_text(remedy_code::header_line, wording);
  auto& rows = reading.rows;
  auto at = reading.header;
  auto line = reading.header_line();
  auto& cells = rows[at].cells;
  auto years = std::count_if(cells.begin(), cells.end(), is_year);
  for (auto& cell : cells)
    if (is_numeric(cell) && !(years >= 2 && is_year(cell)))
      return csv_error(line,
                       fmt::format("{0} looks like data, not like a column name; {3}, or give the header's "
                                   "line with {2} ({2} {1} takes this one)",
                                   pessoa::quoted(cell.text), line, option,
                                   "name the columns with " + option_text("--columns", wording, "A,B,C")));
  if (complete && at > 0 && reading.matching + reading.misfits() == 0)
    return csv_error(line, "only this row has several cells; give the header's line with " + option
                               + ", and quote cells that hold the delimiter");
  if (is_export_of_console(rows[at]))
    return csv_error(
        line, fmt::format("this is an export for spreadsheets, which does not tell nulls from empty text; "
                          "export the records as JSON to copy them, or give {} to store each row as a value",
                          option_text("--header-line", wording, std::to_string(line))));
  if (const auto rival = find_rival_header(reading))
    return two_headers(rows[at], rows[*rival], *rival == at + 1, wording);
  if (at > 0)
    return csv_error(rows.front().line,
                     fmt::format("this looks like a title above the header in line {}; give {} to skip it, "
                                 "or {} if it is the header",
                                 line, option_text("--header-line", wording, std::to_string(line)),
                                 option_text("--header-line", wording, std::to_string(rows.front().line))));
  return {};
}

size_t widest_row(const csv_reading& reading) {
  return std::ranges::max(reading.rows, {}, [](const csv_row& row) { return row.cells.size(); }).cells.size();
}

// Rejects names that no row has as many cells for, and a first row that may be a header.
result<void> check_names(const csv_reading& reading, const input_options& options) {
  const auto option = [&](std::string_view flag) { return option_text(flag, options.wording); };
  const auto& first = reading.rows[0];
  const auto& names = options.column_names;
  if (widest_row(reading) < names.size())
    return csv_error(
        first.line,
        fmt::format("the row has {} {}, but {} names {} (delimiter '{}'); correct one of them, or give {}",
                    first.cells.size(), first.cells.size() == 1 ? "cell" : "cells", option("--columns"),
                    names.size(), show_literal({&reading.delimiter, 1}), option("--delimiter")));
  if (options.header_line || options.has_no_header || has_numbers(first) || reading.rows.size() < 2
      || !std::all_of(reading.rows.begin() + 1, reading.rows.end(), has_numbers)
      || spells_names(first, names))
    return {};
  return csv_error(first.line,
                   fmt::format("this may be a header or a record; give {} to skip it, or {} to keep it",
                               option_text("--header-line", options.wording, std::to_string(first.line)),
                               option_text("--header-line", options.wording, "0")));
}

// The delimiter is the one that gives a row a cell for each name, and leaves the fewest other rows.
result<csv_layout> fit_to_names(csv_layout layout, const std::vector<csv_reading>& readings,
                                const input_options& options) {
  const auto names = options.column_names.size();
  const csv_reading* fitting = nullptr;
  for (const auto& reading : readings) {
    if (widest_row(reading) < names || reading.columns() > names) continue;
    if (fitting != nullptr && reading.misfits() > fitting->misfits()) continue;
    if (fitting != nullptr && reading.misfits() == fitting->misfits())
      return csv_error(reading.header_line(),
                       fmt::format("the delimiter may be '{0}' or '{1}'; give {2} '{0}' or {2} '{1}'",
                                   show_literal({&fitting->delimiter, 1}),
                                   show_literal({&reading.delimiter, 1}),
                                   remedy_text(remedy_code::delimiter, options.wording)));
    fitting = &reading;
  }
  if (fitting == nullptr && !readings.empty()) fitting = &readings.front();
  if (fitting == nullptr) return layout;
  PESSOA_CHECK(check_names(*fitting, options));
  layout.delimiter = fitting->delimiter;
  return layout;
}

} // namespace

bool spells_names(const csv_row& row, const std::vector<std::string>& names) {
  const auto spells = [](const csv_cell& cell, const std::string& name) {
    return find_column(trim_blanks(cell.text), {name}).has_value();
  };
  return names.size() > 1 && std::ranges::equal(std::span{row.cells}.first(row.width()), names, spells);
}

std::optional<char> find_usual_delimiter(std::string_view text) {
  auto at = text.find_first_of(usual_delimiters);
  return at == std::string_view::npos ? std::nullopt : std::optional{text[at]};
}

result<csv_layout> detect_csv_layout(std::string_view sample, bool complete, const input_options& options) {
  auto declared = declared_delimiter(sample);
  auto given = options.delimiter ? options.delimiter : declared;
  csv_layout layout{given.value_or(','), options.header_line.value_or(declared ? 2 : 1)};
  auto read_with = [&](char delimiter) {
    return read_sample(sample, complete, delimiter, layout.header_line,
                       !options.header_line && options.column_names.empty());
  };
  std::vector<csv_reading> readings;
  for (char delimiter : given ? std::string_view{&*given, 1} : usual_delimiters)
    if (auto reading = read_with(delimiter);
        reading.columns() > 1
        || (!options.column_names.empty() && !reading.rows.empty() && reading.rows[0].cells.size() > 1))
      readings.push_back(std::move(reading));
  if (!options.column_names.empty()) {
    if (auto whole = read_with(layout.delimiter); readings.empty() && !whole.rows.empty())
      readings.push_back(std::move(whole));
    return fit_to_names(layout, readings, options);
  }
  if (readings.empty()) {
    // One column, perhaps with empty ones behind it; or a header whose quoting the parser will report.
    if (!given) layout.delimiter = delimiter_after_first_cell(sample).value_or(',');
    layout.single_column = !given;
    readings.push_back(read_with(layout.delimiter));
    if (readings.front().rows.empty()) return layout;
  }
  PESSOA_TRY(auto reading, choose_reading(std::move(readings), options.wording));
  layout.delimiter = reading.delimiter;
  if (options.header_line) return layout;
  PESSOA_CHECK(check_header(reading, complete, options.wording));
  layout.header_line = reading.header_line();
  return layout;
}

} // namespace pessoa::formats

#include "services/common/formats/csv_table.hpp"

#include "schema/base/json_string.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/common/formats/csv_numbers.hpp"
#include "services/common/formats/record_format.hpp"
#include "services/common/formats/record_json.hpp"
#include "services/common/formats/text_encoding.hpp"
#include "services/sql/text/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>
#include <strings.h>

namespace pessoa::cli {

namespace {

// Data frames are saved with their index in a first column that has no name.
constexpr std::string_view index_column_name = "column1";

result<void> check_encoding(const csv_row& row) {
  for (auto& cell : row.cells) {
    if (cell.text.find('\0') != std::string::npos)
      return csv_error(row.line,
                       "a cell holds a NUL byte, so this is not text; save the table as CSV in UTF-8");
    if (!is_utf8(cell.text))
      return csv_error(row.line, pessoa::quoted(cell.text) + " is not UTF-8; " + name_encoding(cell.text));
  }
  return {};
}

// A column name without the byte-order mark that joined files keep in the middle.
std::string_view column_name(const csv_cell& cell) {
  std::string_view text = cell.text;
  if (marked_encoding(text) != "UTF-8") return trim_blanks(text);
  text.remove_prefix(3);
  bool in_quotes = text.size() >= 2 && text.starts_with('"') && text.ends_with('"');
  return trim_blanks(in_quotes ? text.substr(1, text.size() - 2) : text);
}

bool is_padded(const csv_row& header) {
  auto width = header.width();
  for (size_t i = 1; i < width; ++i)
    if (!header.cells[i - 1].text.ends_with(' ') && !header.cells[i].text.starts_with(' ')) return false;
  return width > 1;
}

// A label such as "Total" in the first cell, beside empty cells.
bool looks_like_totals(const csv_row& row, size_t columns) {
  constexpr std::string_view labels[] = {"total", "totals", "subtotal", "grand total",
                                         "sum",   "summe",  "gesamt"};
  auto label = trim_blanks(row.cells[0].text);
  if (label.ends_with(':')) label.remove_suffix(1);
  auto is_label = [&](std::string_view known) {
    return known.size() == label.size() && ::strncasecmp(known.data(), label.data(), known.size()) == 0;
  };
  auto cells = std::span{row.cells}.first(columns);
  return std::any_of(std::begin(labels), std::end(labels), is_label)
         && std::any_of(cells.begin(), cells.end(), [](auto& cell) { return cell.blank(); });
}

// An empty first cell, and a few characters without digits in the others: ",kg,$".
bool looks_like_units(const csv_row& row) {
  constexpr size_t unit_bytes_max = 6;
  return row.cells[0].blank() && std::all_of(row.cells.begin(), row.cells.end(), [&](auto& cell) {
           return cell.text.size() <= unit_bytes_max
                  && cell.text.find_first_of("0123456789") == std::string::npos;
         });
}

// DOS programs end a file with Ctrl-Z.
bool is_end_of_file_mark(const csv_row& row) { return row.cells.size() == 1 && row.cells[0].text == "\x1a"; }

} // namespace

csv_table::csv_table(csv_layout layout, input_options options)
    : layout_(std::move(layout)), options_(std::move(options)),
      parser_(layout_.delimiter, layout_.header_line) {}

result<std::optional<json_record>> csv_table::parse_record(std::string_view& text, bool last) {
  while (true) {
    PESSOA_TRY(bool complete, parser_.parse_row(text, last));
    if (!complete && last && !has_header() && options_.header_line)
      return csv_error(layout_.header_line, "the input ends before the header; correct "
                                                + remedy_text(remedy_code::header_line, options_.wording));
    if (!complete) return std::optional<json_record>{};
    auto& row = parser_.row();
    if (row.width() == 0 || is_end_of_file_mark(row)) continue;
    PESSOA_CHECK(check_encoding(row));
    if (!has_header()) {
      PESSOA_CHECK(read_header(row));
    } else if (!repeats_header(row)) {
      PESSOA_CHECK(check_cell_count(row));
      warn_unless_data(row);
      PESSOA_TRY(auto record, to_record(row));
      return std::optional{std::move(record)};
    } else if (!std::exchange(warned_of_repeated_header_, true)) {
      warnings_.push_back(fmt::format("line {} repeats the header; such rows are skipped", row.line));
    }
  }
}

result<void> csv_table::read_header(const csv_row& row) {
  layout_.header_line = row.line;
  padded_ = is_padded(row);
  std::map<std::string_view, size_t> columns;
  for (size_t i = 0, width = row.width(); i < width; ++i) {
    auto name = column_name(row.cells[i]);
    names_.emplace_back(name);
    if (name.empty()) continue;
    if (auto added = columns.emplace(name, i); !added.second)
      return csv_error(row.line, fmt::format("columns {} and {} are both named {}; rename one of them",
                                             added.first->second + 1, i + 1, pessoa::quoted(name)));
  }
  if (options_.key_field) {
    auto& wanted = *options_.key_field;
    if (auto found = columns.find(wanted); found != columns.end())
      key_column_ = found->second;
    else if (wanted == index_column_name && names_.front().empty())
      key_column_ = 0;
    else
      return csv_error(row.line, "the header has no column " + pessoa::quoted(wanted) + " "
                                     + remedy_text(remedy_code::for_key_field, options_.wording) + "; "
                                     + suggest_field(wanted, {names_.begin(), names_.end()}));
  }
  PESSOA_CHECK(find_number_columns(row.line));
  if (auto& title = layout_.first_title) {
    auto cell = std::find_if(title->cells.begin(), title->cells.end(), [](auto& c) { return !c.blank(); });
    warnings_.push_back(fmt::format("line {} is taken as the header, and the text above it ({}) is skipped; "
                                    "{} chooses another line",
                                    row.line, pessoa::quoted(cell->text, 40),
                                    remedy_text(remedy_code::header_line, options_.wording)));
  }
  if (layout_.single_column)
    warnings_.push_back("the table has one column, " + pessoa::quoted(names_.back())
                        + "; if it has more, give " + remedy_text(remedy_code::delimiter, options_.wording));
  return {};
}

result<void> csv_table::find_number_columns(uint64_t line) {
  types_.resize(names_.size());
  for (const auto& wanted : options_.number_columns) {
    const bool is_index = wanted == index_column_name && names_.front().empty();
    auto found = std::ranges::find(names_, wanted);
    if (found == names_.end() && is_index) found = names_.begin();
    if (found == names_.end())
      return csv_error(line, "the header has no column " + pessoa::quoted(wanted) + " for --number-column; "
                                 + suggest_field(wanted, {names_.begin(), names_.end()}));
    types_[static_cast<size_t>(found - names_.begin())].needs_numbers = true;
  }
  return {};
}

bool csv_table::repeats_header(const csv_row& row) const {
  if (names_.size() < 2 || row.width() != names_.size()) return false;
  for (size_t i = 0; i < names_.size(); ++i)
    if (auto name = column_name(row.cells[i]);
        name != names_[i] && !(i == 0 && name.empty() && names_[0] == index_column_name))
      return false;
  return true;
}

result<void> csv_table::check_cell_count(const csv_row& row) const {
  if (layout_.single_column && !row.cells[0].quoted)
    if (auto delimiter = find_usual_delimiter(row.cells[0].text))
      return csv_error(row.line, fmt::format("the row holds '{}', but the header in line {} does not; give "
                                             "{} or {}",
                                             show_literal({&*delimiter, 1}), layout_.header_line,
                                             remedy_text(remedy_code::delimiter, options_.wording),
                                             remedy_text(remedy_code::header_line, options_.wording)));
  bool too_few = row.cells.size() < names_.size();
  if (!too_few && row.width() <= names_.size()) return {};
  auto count = too_few ? row.cells.size() : row.width();
  return csv_error(
      row.line,
      fmt::format("the row has {} {}, but the header in line {} has {} (delimiter '{}'); {}, or give "
                  "{} or {}",
                  count, count == 1 ? "cell" : "cells", layout_.header_line, names_.size(),
                  show_literal({&layout_.delimiter, 1}),
                  too_few ? "add the missing cells or remove the row"
                          : "quote cells that hold the delimiter, name every column",
                  remedy_text(remedy_code::header_line, options_.wording),
                  remedy_text(remedy_code::delimiter, options_.wording)));
}

// Such a row may be data after all, so it becomes a record.
void csv_table::warn_unless_data(const csv_row& row) {
  bool units = !has_records_ && !names_[0].empty() && looks_like_units(row);
  if (units || (looks_like_totals(row, names_.size()) && !std::exchange(warned_of_totals_, true)))
    warnings_.push_back(fmt::format("line {} looks like a row of {}, and is read as a record like the others",
                                    row.line, units ? "units" : "totals"));
}

void csv_table::warn_of_gaps(size_t column, std::string_view text, uint64_t line) {
  auto& types = types_[column];
  (text.empty() ? types.has_gaps : sql::split_number(text) ? types.has_digits : types.has_words) = true;
  warned_of_gaps_ = types.has_gaps && types.has_digits;
  if (warned_of_gaps_)
    warnings_.push_back(fmt::format("line {}: column {} has empty cells among numbers, which are stored as "
                                    "empty text; {}",
                                    line, pessoa::quoted(names_[column]),
                                    remedy_text(remedy_code::store_gaps_as_null, options_.wording)));
}

result<void> csv_table::append_cell(std::string& out, size_t column, std::string_view text, uint64_t line) {
  auto& types = types_[column];
  if (types.needs_numbers) {
    const auto digits = trim_blanks(text);
    const auto number = digits.empty() ? std::optional<std::string>{"null"} : to_json_number(digits);
    if (!number)
      return csv_error(line, fmt::format("{} in column {} is not a number such as -1234.5; remove units and "
                                         "separators, or name the text that stands for null with -Z",
                                         pessoa::quoted(text, 40), pessoa::quoted(names_[column])));
    out += *number;
    return {};
  }
  if (!options_.numbers && !options_.is_typed_later && !types.has_words && !warned_of_gaps_)
    warn_of_gaps(column, text, line);
  const bool is_number = options_.numbers && is_plain_number(text);
  if (is_number)
    out += text;
  else
    append_json_string(out, text);
  const bool is_new_type = !std::exchange(is_number ? types.has_numbers : types.has_strings, true);
  if (is_new_type && types.has_numbers && types.has_strings)
    warnings_.push_back(fmt::format("line {}: column {} has numbers and strings, as {} is stored as a {}; {}",
                                    line, pessoa::quoted(names_[column]), pessoa::quoted(text, 40),
                                    is_number ? "number" : "string",
                                    remedy_text(remedy_code::choose_number_columns, options_.wording)));
  return {};
}

result<json_record> csv_table::to_record(const csv_row& row) {
  bool names_index = !std::exchange(has_records_, true) && names_[0].empty() && !row.cells[0].blank()
                     && std::find(names_.begin(), names_.end(), index_column_name) == names_.end();
  if (names_index) {
    names_[0] = index_column_name;
    warnings_.push_back(fmt::format("the first column has no name; its field is \"{}\"", index_column_name));
  }
  json_record record;
  std::string object = "{";
  for (size_t i = 0; i < names_.size(); ++i) {
    auto& cell = row.cells[i];
    if (names_[i].empty()) {
      if (cell.blank()) continue;
      return csv_error(row.line,
                       fmt::format("column {} holds {}, but has no name in line {}; name it, or give the "
                                   "header's line with {}",
                                   i + 1, pessoa::quoted(cell.text, 40), layout_.header_line,
                                   remedy_text(remedy_code::header_line, options_.wording)));
    }
    auto text = padded_ && !cell.quoted ? trim_blanks(cell.text) : std::string_view{cell.text};
    if (object.size() > 1) object.push_back(',');
    append_json_string(object, names_[i]);
    object.push_back(':');
    if (options_.null_text && text == *options_.null_text) {
      object.append("null");
      continue;
    }
    PESSOA_CHECK(append_cell(object, i, text, row.line));
    if (key_column_ == i) record.key = text;
  }
  object.push_back('}');
  record.value = std::move(object);
  record.has_string_key = record.key.has_value();
  return record;
}

} // namespace pessoa::cli

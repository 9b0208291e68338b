#include "services/formats/csv_table.hpp"

#include "schema/base/json_string.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/column_advice.hpp"
#include "services/formats/csv_numbers.hpp"
#include "services/formats/record_format.hpp"
#include "services/formats/record_json.hpp"
#include "services/formats/text_encoding.hpp"
#include "services/program/values.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <map>
#include <span>
#include <strings.h>

namespace pessoa::formats {

namespace {

// Data frames are saved with their index in a first column that has no name.
constexpr std::string_view index_column_name = "column1";

result<void> check_encoding(const csv_row& row) {
  for (auto& cell : row.cells) {
    if (cell.text.find('\0') != std::string::npos)
      return csv_error(row.line,
                       "a cell holds a NUL byte, so this is not text; save the table as CSV in UTF-8");
    if (!is_utf8(cell.text))
      return csv_error(row.line, pessoa::quoted(cell.text) + " is not UTF-8; " + iconv_remedy);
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

// A label such as "Total" in the first cell.
bool looks_like_totals(const csv_row& row) {
  constexpr std::string_view labels[] = {"total", "totals", "subtotal", "grand total",
                                         "sum",   "summe",  "gesamt"};
  auto label = trim_blanks(row.cells[0].text);
  if (label.ends_with(':')) label.remove_suffix(1);
  auto is_label = [&](std::string_view known) {
    return known.size() == label.size() && ::strncasecmp(known.data(), label.data(), known.size()) == 0;
  };
  return std::any_of(std::begin(labels), std::end(labels), is_label);
}

bool has_empty_cells(const csv_row& row, size_t columns) {
  return row.cells.size() < columns
         || std::ranges::any_of(std::span{row.cells}.first(columns), [](auto& cell) { return cell.blank(); });
}

bool has_words_after_label(const csv_row& row, size_t columns) {
  return std::ranges::any_of(std::span{row.cells}.first(columns).subspan(1), [](const auto& cell) {
    return cell.text.find_first_of("0123456789") == std::string::npos;
  });
}

// The amount in a cell such as "$1,234.50", with this decimal mark; 0 for words and dates. It only has to find sums.
double rough_amount(std::string_view text, char mark) {
  double digits = 0, scale = 0, sign = 1;
  for (const char c : text) {
    if (c >= '0' && c <= '9') {
      digits = digits * 10 + (c - '0');
      scale *= 10;
    } else if (c == mark) {
      scale = 1;
    } else if (c == '-' || c == '(') {
      if (digits != 0) return 0;
      sign = -1;
    } else if (std::isalpha(static_cast<unsigned char>(c)) != 0) {
      return 0;
    }
  }
  return sign * digits / std::max(scale, 1.0);
}

// An empty first cell, and a few characters without digits in the others: ",kg,$".
bool looks_like_units(const csv_row& row) {
  constexpr size_t unit_bytes_max = 6;
  return row.cells[0].blank() && std::all_of(row.cells.begin(), row.cells.end(), [&](auto& cell) {
           return cell.text.size() <= unit_bytes_max
                  && cell.text.find_first_of("0123456789") == std::string::npos;
         });
}

std::string list_columns(const std::vector<std::string>& names) {
  constexpr size_t listed_max = 8;
  std::vector<std::string> listed;
  for (const auto& name : std::span{names}.first(std::min(names.size(), listed_max)))
    listed.push_back(quote_cell(name));
  return program::join(listed, ", ") + (names.size() > listed_max ? ", ..." : "");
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
      if (options_.column_names.empty() || options_.header_line) continue;
    }
    if (!repeats_header(row)) {
      PESSOA_TRY(const bool is_skipped, skips_totals(row));
      if (is_skipped) continue;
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
  names_ = options_.column_names;
  if (names_.empty() || options_.header_line) padded_ = is_padded(row);
  if (!names_.empty()) return find_flagged_columns(row.line);
  std::map<std::string_view, size_t> columns;
  for (size_t i = 0, width = row.width(); i < width; ++i) {
    auto name = column_name(row.cells[i]);
    names_.emplace_back(name);
    if (name.empty()) continue;
    if (auto added = columns.emplace(name, i); !added.second)
      return csv_error(row.line, fmt::format("columns {} and {} are both named {}; rename one of them",
                                             added.first->second + 1, i + 1, pessoa::quoted(name)));
  }
  PESSOA_CHECK(find_flagged_columns(row.line));
  if (layout_.is_first_row_in_doubt && !layout_.single_column && options_.wording == remedy_wording::command)
    warnings_.push_back(
        fmt::format("line {0} is taken as the header ({1}); if it is data, name the columns with "
                    "--columns, and if not, --header-line {0} says so",
                    row.line, list_columns(names_)));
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

result<size_t> csv_table::column_for(const std::string& wanted, const std::string& purpose,
                                     uint64_t line) const {
  const std::vector<std::string_view> names{names_.begin(), names_.end()};
  if (const auto found = find_column(wanted, names)) return *found;
  if (wanted == index_column_name && names_.front().empty()) return size_t{0};
  return csv_error(line, fmt::format("{} has no column {} {}; {}",
                                     options_.column_names.empty() ? "the header" : "--columns",
                                     pessoa::quoted(wanted), purpose, suggest_field(wanted, names)));
}

result<void> csv_table::find_flagged_columns(uint64_t line) {
  columns_.resize(names_.size());
  if (options_.key_field) {
    PESSOA_TRY(key_column_, column_for(*options_.key_field,
                                       remedy_text(remedy_code::for_key_field, options_.wording), line));
  }
  for (const auto& each : options_.declared) {
    PESSOA_TRY(const auto at,
               column_for(each.name, each.pattern ? "for --date-column" : "for --number-column", line));
    auto& declared = columns_[at].declared;
    if (declared
        && (declared->type != each.type
            || (each.pattern && each.pattern->format() != declared->pattern->format())))
      return csv_error(line, "two flags give column " + pessoa::quoted(names_[at])
                                 + " different types or formats; remove one");
    declared = each;
  }
  return {};
}

bool csv_table::repeats_header(const csv_row& row) const {
  if (names_.size() < 2 || row.width() != names_.size()) return false;
  for (size_t i = 0; i < names_.size(); ++i) {
    const auto name = column_name(row.cells[i]);
    if (name == names_[i] || (i == 0 && name.empty() && names_[0] == index_column_name)) continue;
    if (options_.column_names.empty() || has_records_ || !find_column(name, {names_[i]})) return false;
  }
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
  if (!options_.column_names.empty())
    return csv_error(row.line,
                     fmt::format("the row has {} {}, but --columns names {} (delimiter '{}'); correct one of "
                                 "them, or give --delimiter",
                                 count, count == 1 ? "cell" : "cells", names_.size(),
                                 show_literal({&layout_.delimiter, 1})));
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

// Whether a cell of a row with such a label is the sum of those above it, but for rounding. Other rows are added to the sums.
bool csv_table::repeats_sum(const csv_row& row, bool has_label) {
  constexpr double tolerance = 1e-4;
  for (size_t i = 1; i < std::min(columns_.size(), row.cells.size()); ++i)
    for (auto& [mark, sum, terms] : columns_[i].sums) {
      const auto amount = rough_amount(row.cells[i].text, mark);
      if (amount == 0) break;
      if (!has_label) {
        sum += amount;
        ++terms;
      } else if (terms > 1 && std::abs(amount - sum) <= tolerance * std::abs(sum)) {
        return true;
      }
    }
  return false;
}

result<bool> csv_table::skips_totals(const csv_row& row) {
  const bool has_label = looks_like_totals(row);
  // A full row without a sum may be data, as that of a firm named Total is.
  const bool is_evident =
      repeats_sum(row, has_label) || (has_label && names_.size() > 1 && has_empty_cells(row, names_.size()));
  is_in_totals_ = is_evident || (has_label && !has_words_after_label(row, names_.size()));
  if (!is_in_totals_) return false;
  const auto policy = options_.totals.value_or(is_evident ? totals_policy::refuse : totals_policy::keep);
  if (policy == totals_policy::refuse)
    return csv_error(row.line, "this looks like a row of totals; "
                                   + remedy_text(remedy_code::choose_totals, options_.wording));
  if (policy == totals_policy::keep) return false;
  if (!std::exchange(warned_of_totals_, true))
    warnings_.push_back(fmt::format("line {} looks like a row of totals; such rows are skipped", row.line));
  return true;
}

// Such a row may be data after all, so it becomes a record.
void csv_table::warn_unless_data(const csv_row& row) {
  const auto warn = [&](std::string_view kind, std::string_view remedy) {
    warnings_.push_back(fmt::format("line {} looks like a {}, and is read as a record like the others{}",
                                    row.line, kind,
                                    options_.wording == remedy_wording::command ? remedy : ""));
  };
  const bool is_first = !has_records_ && row.line == layout_.header_line;
  if (is_first && layout_.is_first_row_in_doubt)
    warn("header", fmt::format("; --header-line {} skips it", row.line));
  else if (!has_records_ && !names_[0].empty() && looks_like_units(row))
    warn("row of units", "");
  else if (!options_.totals && is_in_totals_ && !std::exchange(warned_of_totals_, true))
    warn("row of totals", "; --totals skip leaves it out");
}

void csv_table::warn_of_columns() {
  if (options_.is_typed_later) return;
  std::vector<std::string> with_gaps;
  std::vector<surveyed_column> surveyed;
  columns_by_text with_null_words;
  for (size_t i = 0; i < columns_.size(); ++i) {
    auto& column = columns_[i];
    for (const auto& word : column.null_words)
      with_null_words[word].push_back(names_[i]);
    if (auto form = column.survey.form())
      surveyed.push_back({names_[i], std::move(*form)});
    else if (column.has_empty_text && column.survey.has_words() && !options_.null_text
             && !std::exchange(column.has_warned_of_gaps, true))
      with_gaps.push_back(names_[i]);
  }
  if (!with_gaps.empty())
    warnings_.push_back(
        fmt::format("the empty cells in {} are stored as empty text, which coalesce and IS NULL "
                    "do not find; {}",
                    list_columns(with_gaps), remedy_text(remedy_code::store_gaps_as_null, options_.wording)));
  auto advice = advise_on_columns(std::move(surveyed), with_null_words, layout_.delimiter, options_);
  for (const auto& each : advice)
    if (std::ranges::count(advice_, each) == 0) warnings_.push_back(each);
  advice_ = std::move(advice);
}

void csv_table::warn_of_gaps(size_t column, std::string_view text, uint64_t line) {
  auto& types = columns_[column];
  (text.empty() ? types.has_gaps : types::split_number(text) ? types.has_digits : types.has_words) = true;
  warned_of_gaps_ = types.has_warned_of_gaps = types.has_gaps && types.has_digits;
  if (warned_of_gaps_)
    warnings_.push_back(fmt::format("line {}: column {} has empty cells among numbers, which are stored as "
                                    "empty text; {}",
                                    line, pessoa::quoted(names_[column]),
                                    remedy_text(remedy_code::store_gaps_as_null, options_.wording)));
}

result<void> csv_table::append_cell(std::string& out, size_t column, std::string_view text, uint64_t line) {
  auto& types = columns_[column];
  // Without a decimal mark, even a plain 1.234 may have been misread.
  const auto survey_unless_converted = [&](bool is_converted) {
    if (!types.survey.is_ordinary()
        && (!is_converted || (!options_.style.decimal_mark && is_plain_number(text))) && !is_in_totals_)
      types.survey.add(text);
  };
  if (types.declared) {
    const auto json = types.converter.convert(text, *types.declared, options_.style);
    if (!json)
      return csv_error(line, fmt::format("{} in column {} {}", quote_cell(text), quote_cell(names_[column]),
                                         json.error().message));
    if (types.declared->type == column_type::number) survey_unless_converted(true);
    out += *json;
    return {};
  }
  if (!options_.numbers && !options_.is_typed_later && !types.has_words && !warned_of_gaps_)
    warn_of_gaps(column, text, line);
  const auto number =
      options_.numbers ? types.converter.convert_if_number(text, options_.style) : std::nullopt;
  const bool is_number = number.has_value();
  if (is_number)
    out += *number;
  else
    append_json_string(out, text);
  types.has_empty_text = types.has_empty_text || (text.empty() && !is_in_totals_);
  survey_unless_converted(is_number);
  constexpr size_t null_words_max = 64;
  if (types::is_null_word(text) && types.null_words.size() < null_words_max
      && !types.null_words.contains(text))
    types.null_words.emplace(text);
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

} // namespace pessoa::formats

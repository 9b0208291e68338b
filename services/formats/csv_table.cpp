#include "services/formats/csv_table.hpp"

#include "schema/base/json_string.hpp"
#include "schema/remedies.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/csv_numbers.hpp"
#include "services/formats/csv_output.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/formats/record_format.hpp"
#include "services/formats/record_json.hpp"
#include "services/formats/text_encoding.hpp"
#include "services/program/values.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>

namespace pessoa::formats {

namespace {

result<void> check_encoding(const csv_row& row, remedy_wording wording) {
  for (auto& cell : row.cells) {
    if (cell.text.find('\0') != std::string::npos)
      return csv_error(row.line,
                       "a cell holds a NUL byte, so this is not text; save the table as CSV in UTF-8");
    if (!is_utf8(cell.text))
      return csv_error(row.line,
                       pessoa::quoted(cell.text) + " is not UTF-8; " + suggest_encoding(cell.text, wording));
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

// An export writes empty text in quotes, so such a row is a record.
bool csv_table::is_empty(const csv_row& row) const {
  return is_end_of_file_mark(row)
         || (row.width() == 0
             && (!has_header() || quotes_all_ || std::ranges::none_of(row.cells, &csv_cell::quoted)));
}

// Passes empty rows and headers. False if the text ran out first.
result<bool> csv_table::next_data_row(std::string_view& text, bool last) {
  while (true) {
    PESSOA_TRY(bool complete, parser_.parse_row(text, last));
    if (!complete && last && !has_header() && options_.header_line)
      return csv_error(layout_.header_line, "the input ends before the header; correct "
                                                + remedy_text(remedy_code::header_line, options_.wording));
    if (!complete) return false;
    auto& row = parser_.row();
    if (is_empty(row)) {
      follows_empty_row_ = true;
      continue;
    }
    PESSOA_CHECK(check_encoding(row, options_.wording));
    if (!has_header()) {
      PESSOA_CHECK(read_header(row));
      if (options_.column_names.empty() || options_.header_line) continue;
    }
    if (!repeats_header(row)) return true;
    if (!std::exchange(warned_of_repeated_header_, true))
      warnings_.push_back(fmt::format("line {} repeats the header; such rows are skipped, unless you give {}",
                                      row.line, option_text("--notes", options_.wording, "keep")));
  }
}

result<std::optional<json_record>> csv_table::parse_record(std::string_view& text, bool last) {
  using verdict = summary_finder::verdict;
  while (true) {
    if (!waiting_) {
      PESSOA_TRY(const bool has_row, next_data_row(text, last));
      if (!has_row && last && held_) PESSOA_CHECK(leave_out(std::exchange(held_, {})->line, verdict::totals));
      if (!has_row) return std::optional<json_record>{};
      waiting_ = summaries_->judge(parser_.row(), std::exchange(follows_empty_row_, false));
    }
    if (const auto held = std::exchange(held_, {})) {
      if (waiting_ != verdict::note) {
        PESSOA_TRY(auto record, to_record(*held));
        return std::optional{std::move(record)};
      }
      PESSOA_CHECK(leave_out(held->line, verdict::totals));
    }
    const auto kind = *std::exchange(waiting_, {});
    if (kind == verdict::record || policy_for(kind) == totals_policy::keep) {
      PESSOA_TRY(auto record, to_record(parser_.row()));
      return std::optional{std::move(record)};
    }
    if (kind == verdict::totals_if_last)
      held_ = parser_.row();
    else
      PESSOA_CHECK(leave_out(parser_.row().line, kind));
  }
}

totals_policy csv_table::policy_for(summary_finder::verdict kind) const {
  return (kind == summary_finder::verdict::note ? options_.notes : options_.totals)
      .value_or(totals_policy::refuse);
}

result<void> csv_table::leave_out(uint64_t line, summary_finder::verdict kind) {
  constexpr size_t named_rows_max = 20;
  const bool is_note = kind == summary_finder::verdict::note;
  const auto* what = is_note ? "a note or a broken row" : "a row of totals";
  const auto option = [&](std::string_view value) {
    return option_text(is_note ? "--notes" : "--totals", options_.wording, value);
  };
  if (policy_for(kind) != totals_policy::skip)
    return csv_error(line, fmt::format("this looks like {}; give {} to leave such rows out, or {}", what,
                                       option("skip"), option("keep")));
  if (++skipped_rows_ <= named_rows_max)
    warnings_.push_back(
        fmt::format("line {} looks like {}, and is skipped{}", line, what,
                    skipped_rows_ == named_rows_max ? "; further such lines are not named" : ""));
  return {};
}

void csv_table::set_name(size_t column, std::string name) {
  append_json_string(columns_[column].json_name, name);
  columns_[column].json_name += ':';
  names_[column] = std::move(name);
}

std::string csv_table::invented_name(size_t column) const {
  auto name = fmt::format("column{}", column + 1);
  while (std::ranges::count(header_, name) > 0)
    name += '_';
  return name;
}

void csv_table::invent_name(size_t column) {
  if (!names_[column].empty()) return;
  set_name(column, invented_name(column));
  if (unnamed_columns_.empty())
    warnings_.push_back(
        fmt::format("column {} has no name; its field is \"{}\"", column + 1, names_[column]));
  unnamed_columns_.push_back(column);
}

result<void> csv_table::read_header(const csv_row& row) {
  layout_.header_line = row.line;
  header_ = options_.column_names;
  const bool has_given_names = !header_.empty();
  if (!has_given_names || options_.header_line) padded_ = is_padded(row);
  quotes_all_ = std::ranges::all_of(row.cells, &csv_cell::quoted);
  std::map<std::string, size_t> columns;
  for (size_t i = 0, width = has_given_names ? 0 : row.width(); i < width; ++i) {
    const auto cell = column_name(row.cells[i]);
    const auto& name =
        header_.emplace_back(options_.has_exact_cells ? std::string{cell} : without_guards(cell));
    if (name.empty()) continue;
    if (auto added = columns.emplace(name, i); !added.second)
      return csv_error(
          row.line,
          fmt::format(
              "columns {} and {} are both named {}; rename one of them, or give {} and all names with {}",
              added.first->second + 1, i + 1, pessoa::quoted(name),
              option_text("--header-line", options_.wording, std::to_string(row.line)),
              option_text("--columns", options_.wording)));
  }
  names_.resize(has_given_names ? header_.size() : row.cells.size());
  columns_.resize(names_.size());
  for (size_t i = 0; i < header_.size(); ++i)
    if (!header_[i].empty()) set_name(i, header_[i]);
  for (const auto column : layout_.unnamed_columns)
    invent_name(column);
  summaries_.emplace(header_.size());
  PESSOA_CHECK(find_flagged_columns(row.line));
  if (layout_.single_column)
    warnings_.push_back("the table has one column, " + pessoa::quoted(header_.back())
                        + "; if it has more, give " + remedy_text(remedy_code::delimiter, options_.wording));
  return {};
}

result<size_t> csv_table::column_for(const std::string& wanted, const std::string& purpose, uint64_t line) {
  const std::vector<std::string_view> names{names_.begin(), names_.end()};
  if (const auto found = find_column(wanted, names)) return *found;
  for (size_t i = 0; i < names_.size(); ++i)
    if (names_[i].empty() && wanted == invented_name(i)) {
      invent_name(i);
      return i;
    }
  return csv_error(
      line,
      fmt::format("{} has no column {} {}; {}",
                  options_.column_names.empty() ? "the header" : option_text("--columns", options_.wording),
                  pessoa::quoted(wanted), purpose, suggest_field(wanted, names)));
}

result<void> csv_table::find_flagged_columns(uint64_t line) {
  if (options_.key_field) {
    PESSOA_TRY(key_column_, column_for(*options_.key_field,
                                       remedy_text(remedy_code::for_key_field, options_.wording), line));
  }
  for (const auto& each : options_.declared) {
    PESSOA_TRY(
        const auto at,
        column_for(each.name,
                   "for " + option_text(each.pattern ? "--date-column" : "--number-column", options_.wording),
                   line));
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
  if (header_.size() < 2 || row.width() != header_.size()) return false;
  if (!options_.column_names.empty() && !has_records_ && spells_names(row, header_))
    return !options_.has_no_header;
  if (options_.notes == totals_policy::keep) return false;
  for (size_t i = 0; i < header_.size(); ++i)
    if (column_name(row.cells[i]) != header_[i]) return false;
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
  const auto count = row.width();
  if (count <= names_.size()) return {};
  const auto option = [&](std::string_view flag) { return option_text(flag, options_.wording); };
  if (!options_.column_names.empty())
    return csv_error(
        row.line,
        fmt::format("the row has {} cells, but {} names {} (delimiter '{}'); correct one of them, or give {}",
                    count, option("--columns"), names_.size(), show_literal({&layout_.delimiter, 1}),
                    option("--delimiter")));
  return csv_error(
      row.line,
      fmt::format("the row has {} cells, but the header in line {} has {} (delimiter '{}'); quote cells that "
                  "hold the delimiter, name every column, or give {} or {}",
                  count, layout_.header_line, names_.size(), show_literal({&layout_.delimiter, 1}),
                  remedy_text(remedy_code::header_line, options_.wording),
                  remedy_text(remedy_code::delimiter, options_.wording)));
}

column_advice csv_table::advise() const {
  std::vector<surveyed_column> surveyed;
  columns_by_text with_null_words;
  for (size_t i = 0; i < columns_.size(); ++i) {
    for (const auto& word : columns_[i].null_words)
      with_null_words[word].push_back(names_[i]);
    if (auto form = columns_[i].survey.form()) surveyed.push_back({names_[i], std::move(*form)});
  }
  return advise_on_columns(std::move(surveyed), with_null_words, layout_.delimiter, options_);
}

result<void> csv_table::check_numbers() const {
  if (auto refusal = advise().refusal) return error{ec::invalid_argument, std::move(*refusal)};
  return {};
}

void csv_table::warn_of_columns() {
  if (options_.is_typed_later) return;
  std::vector<std::string> with_gaps;
  for (size_t i = 0; i < columns_.size(); ++i) {
    auto& column = columns_[i];
    if (!column.survey.form() && column.has_empty_text && column.survey.has_words() && !options_.null_text
        && !std::exchange(column.has_warned_of_gaps, true))
      with_gaps.push_back(names_[i]);
  }
  if (!with_gaps.empty())
    warnings_.push_back(
        fmt::format("the empty cells in {} are stored as empty text, which coalesce and IS NULL "
                    "do not find; {}",
                    list_columns(with_gaps), remedy_text(remedy_code::store_gaps_as_null, options_.wording)));
  auto advice = advise().warnings;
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
        && (!is_converted || (!options_.style.decimal_mark && is_plain_number(text))))
      types.survey.add(text);
  };
  if (types.declared) {
    const auto json = types.converter.convert(text, *types.declared, options_.style, options_.wording);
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
  types.has_empty_text = types.has_empty_text || text.empty();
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
  PESSOA_CHECK(check_cell_count(row));
  has_records_ = true;
  record_line_ = row.line;
  json_record record;
  std::string object, unguarded;
  object.reserve(record_bytes_);
  object = '{';
  for (size_t i = 0; i < names_.size(); ++i) {
    std::string_view text;
    if (i < row.cells.size())
      text = padded_ && !row.cells[i].quoted ? trim_blanks(row.cells[i].text)
                                             : std::string_view{row.cells[i].text};
    if (names_[i].empty() && trim_blanks(text).empty()) continue;
    invent_name(i);
    if (!options_.has_exact_cells && text.find('\'') != std::string_view::npos) {
      unguarded = without_guards(text);
      text = unguarded;
    }
    if (object.size() > 1) object.push_back(',');
    object += columns_[i].json_name;
    if (options_.null_text && text == *options_.null_text) {
      object.append("null");
      continue;
    }
    PESSOA_CHECK(append_cell(object, i, text, row.line));
    if (key_column_ == i) record.key = text;
  }
  object.push_back('}');
  record_bytes_ = object.size();
  record.value = std::move(object);
  record.has_string_key = record.key.has_value();
  return record;
}

} // namespace pessoa::formats

#include "services/formats/input_option_table.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/files/text_decoding.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace pessoa::formats {

namespace {

using enum input_option::values;

template <auto Member>
result<void> set_text(input_options& target, const std::string& text) {
  target.*Member = text;
  return {};
}

template <auto Member, auto Parse>
result<void> set_parsed(input_options& target, const std::string& text) {
  PESSOA_TRY(target.*Member, Parse(text));
  return {};
}

result<void> set_encoding(input_options& target, const std::string& text) {
  PESSOA_CHECK(text_decoder::open(text));
  target.encoding = text;
  return {};
}

result<void> set_header_line(input_options& target, const std::string& text) {
  PESSOA_TRY(const auto line, program::parse_integer(text, 0, INT64_MAX, "a line number"));
  target.has_no_header = line == 0;
  if (line > 0) target.header_line = line;
  return {};
}

result<void> add_number_column(input_options& target, const std::string& text) {
  target.declared.push_back({text, column_type::number});
  return {};
}

result<void> add_date_column(input_options& target, const std::string& text) {
  PESSOA_TRY(auto column, parse_date_column(text));
  target.declared.push_back(std::move(column));
  return {};
}

result<void> set_decimal_mark(input_options& target, const std::string& text) {
  PESSOA_TRY(target.style.decimal_mark, parse_decimal_mark(text));
  return {};
}

result<void> add_currency(input_options& target, const std::string& text) {
  PESSOA_TRY(auto sign, parse_currency(text));
  target.style.currencies.push_back(std::move(sign));
  return {};
}

constexpr auto known_input_options = std::to_array<input_option>({
    {"--key-field", "keyField", one, set_text<&input_options::key_field>,
     "The JSON field or CSV column that is the key; the whole object or row is the value"},
    {"--encoding", "encoding", one, set_encoding,
     "The encoding of an input without a byte-order mark, such as windows-1252 (UTF-8)"},
    {"--delimiter", "delimiter", one, set_parsed<&input_options::delimiter, parse_delimiter>,
     "The character between the cells of CSV, or tab (detected)"},
    {"--header-line", "headerLine", one, set_header_line,
     "The line of the CSV header, or 0 for none; lines above it are skipped (detected)"},
    {"--columns", "columns", one, set_parsed<&input_options::column_names, parse_column_names>,
     "The names of the columns, such as id,name, for CSV without a header row"},
    {"--numbers", "numbers", none, nullptr,
     "Store CSV cells such as 7 and -21.50 as numbers; 007 stays a string", &input_options::numbers},
    {"--number-column", "numberColumn", many, add_number_column,
     "Store this CSV column as numbers, and refuse other text in it; may be repeated"},
    {"--decimal-mark", "decimalMark", one, set_decimal_mark,
     "point or comma, in the numbers of CSV; the other mark then separates thousands"},
    {"--currency", "currency", many, add_currency,
     "Drop this sign or code from the numbers of CSV, such as '$' or EUR; may be repeated"},
    {"--date-column", "dateColumn", many, add_date_column,
     "NAME=FORMAT, such as 'day=DD.MM.YYYY HH24:MI': store this CSV column as dates or times; may be "
     "repeated"},
    {"--totals", "totals", one, set_parsed<&input_options::totals, parse_totals_policy>,
     "keep, skip or refuse a row of CSV that looks like a row of totals (refuse)"},
    {"--notes", "notes", one, set_parsed<&input_options::notes, parse_totals_policy>,
     "keep, skip or refuse a row of CSV that looks like a note, or is cut off (refuse)"},
    {"--exact-cells", "exactCells", none, nullptr,
     "Keep the apostrophes with which an export guards CSV cells that look like formulas",
     &input_options::has_exact_cells},
    {"-Z,--null", "null", one, set_text<&input_options::null_text>,
     "Keys, values and CSV cells that are exactly this text are null"},
});

} // namespace

std::span<const input_option> input_option_table() { return known_input_options; }

std::string option_text(std::string_view flag, remedy_wording wording,
                        std::optional<std::string_view> value) {
  const auto found = std::ranges::find(known_input_options, flag, [](const input_option& each) {
    return each.flags.substr(0, each.flags.find(','));
  });
  PESSOA_ASSERT(found != known_input_options.end(), flag);
  const bool is_command = wording == remedy_wording::command;
  const auto name = is_command ? flag : found->parameter;
  if (!value) return std::string{name};
  return is_command ? fmt::format("{} {}", name, shell_word(*value)) : fmt::format("{}={}", name, *value);
}

} // namespace pessoa::formats

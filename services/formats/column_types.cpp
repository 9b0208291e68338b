#include "services/formats/column_types.hpp"

#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/csv_numbers.hpp"
#include "services/formats/csv_parser.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/types/amount_text.hpp"
#include "services/types/form_survey.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::formats {

namespace {

std::string null_text_remedy(remedy_wording wording) {
  return "name the text that stands for null with " + option_text("-Z", wording);
}

std::optional<types::local_form> form_of_cell(std::string_view cell) {
  types::form_survey survey;
  survey.add(cell);
  return survey.form();
}

error refuse_date(std::string_view cell, const declared_column& column, remedy_wording wording) {
  std::string fitting;
  if (const auto form = form_of_cell(cell))
    for (const auto& reading : form->date_readings)
      fitting += (fitting.empty() ? "; it would fit " : " or ") + shell_word(reading.format);
  return {ec::invalid_argument,
          fmt::format("is not a date in the format {}{}; correct the cell or {}, or {}",
                      shell_word(column.pattern->format()), fitting, option_text("--date-column", wording),
                      null_text_remedy(wording))};
}

// Also the capitals of Latin, Greek and Cyrillic, whose small letters have the same length in UTF-8.
std::string fold_case(std::string_view name) {
  auto out = lower_case(name);
  for (size_t i = 0; i + 1 < out.size(); ++i) {
    if ((out[i] & 0xe0) != 0xc0) continue;
    int code = (out[i] & 0x1f) << 6 | (out[i + 1] & 0x3f);
    const auto is_in = [code](int first, int last) { return code >= first && code <= last; };
    if ((is_in(0xc0, 0xde) && code != 0xd7) || is_in(0x391, 0x3ab) || is_in(0x410, 0x42f))
      code += 0x20;
    else if (is_in(0x400, 0x40f))
      code += 0x50;
    else if (is_in(0x100, 0x12f) || is_in(0x14a, 0x177))
      code |= 1;
    else if (is_in(0x139, 0x148) || is_in(0x179, 0x17e))
      code += code % 2;
    out[i] = static_cast<char>(0xc0 | code >> 6);
    out[++i] = static_cast<char>(0x80 | (code & 0x3f));
    if (code == 0xdf) out.replace(i - 1, 2, "ss"); // the capitals of ß are SS
  }
  return out;
}

} // namespace

result<declared_column> parse_date_column(std::string_view text) {
  const auto equals = text.rfind('=');
  if (equals == std::string_view::npos || equals == 0)
    return error{ec::invalid_argument,
                 pessoa::quoted(text) + " is not NAME=FORMAT, such as 'Order Date=MM/DD/YYYY HH24:MI'"};
  PESSOA_TRY(auto pattern, types::date_pattern::parse(trim_blanks(text.substr(equals + 1))));
  const auto type = pattern.has(types::date_pattern::field::hour) ? column_type::time : column_type::date;
  return declared_column{std::string{trim_blanks(text.substr(0, equals))}, type, std::move(pattern)};
}

result<char> parse_decimal_mark(std::string_view text) {
  if (text == "." || text == "point") return '.';
  if (text == "," || text == "comma") return ',';
  return error{ec::invalid_argument, pessoa::quoted(text) + " is not a decimal mark: give point or comma"};
}

result<std::string> parse_currency(std::string_view text) {
  const auto sign = trim_blanks(text);
  if (sign.find_first_not_of(".,") == std::string_view::npos
      || sign.find_first_of("0123456789+-()") != std::string_view::npos)
    return error{ec::invalid_argument,
                 pessoa::quoted(text) + " is not a currency: give one such as '$' or EUR"};
  return std::string{sign};
}

std::optional<std::string> cell_converter::to_number(std::string_view cell, const number_style& style) {
  if (auto plain = style.decimal_mark == ',' ? std::nullopt : to_json_number(cell)) return plain;
  const auto amount = types::split_amount(cell);
  if (!amount || (amount->currency.empty() && !style.decimal_mark)) return std::nullopt;
  const auto digits = types::plain_digits(amount->digits, style.decimal_mark.value_or('.'));
  if (!digits) return std::nullopt;
  // The point of $1.234 may separate thousands.
  if (!style.decimal_mark
      && (*digits != amount->digits || types::plain_digits(amount->digits, ',').value_or(*digits) != *digits))
    return std::nullopt;
  if (!amount->currency.empty() && amount->currency != currency_) {
    if (!currency_.empty() || std::ranges::count(style.currencies, amount->currency) == 0)
      return std::nullopt;
    currency_ = amount->currency;
  }
  return to_json_number((amount->negative ? "-" : "") + *digits);
}

error cell_converter::refuse_number(std::string_view cell, const number_style& style,
                                    remedy_wording wording) const {
  const auto amount = types::split_amount(cell);
  const bool fits_point = amount && types::plain_digits(amount->digits, '.');
  const bool fits_comma = amount && types::plain_digits(amount->digits, ',');
  const auto currency = amount ? amount->currency : "";
  if (!currency.empty() && !currency_.empty() && currency != currency_)
    return {ec::invalid_argument,
            fmt::format("is not in {}, as the earlier amounts are; move the currency to a column of its own",
                        quote_cell(currency_))};
  std::string flags;
  if (!currency.empty() && std::ranges::count(style.currencies, currency) == 0 && form_of_cell(cell))
    flags = " " + option_text("--currency", wording, currency);
  const bool fits_given = style.decimal_mark && (style.decimal_mark == ',' ? fits_comma : fits_point);
  if ((fits_point || fits_comma) && !fits_given && (currency.empty() || form_of_cell(cell))) {
    const bool has_mark = amount->digits.find_first_of(".,") != std::string_view::npos;
    flags += " " + option_text("--decimal-mark", wording, fits_point ? "point" : "comma");
    if (fits_point && fits_comma && has_mark)
      flags += " or " + option_text("--decimal-mark", wording, "comma") + ", whichever the file has";
  }
  return {ec::invalid_argument,
          fmt::format("is not a number such as {}; {}", style.decimal_mark == ',' ? "-1234,5" : "-1234.5",
                      flags.empty() || !(fits_point || fits_comma)
                          ? fmt::format("correct the cell, or {}", null_text_remedy(wording))
                          : "give" + flags)};
}

result<std::string> cell_converter::convert(std::string_view cell, const declared_column& column,
                                            const number_style& style, remedy_wording wording) {
  cell = trim_blanks(cell);
  if (cell.empty()) return std::string{"null"};
  if (column.type == column_type::number) {
    auto number = to_number(cell, style);
    if (!number) return refuse_number(cell, style, wording);
    return std::move(*number);
  }
  const auto time = column.pattern->read(cell);
  if (!time) return refuse_date(cell, column, wording);
  auto text = types::format_rfc3339(time->micros);
  if (column.type == column_type::date)
    text.erase(text.find('T'));
  else if (!time->has_zone)
    text.pop_back();
  return '"' + text + '"';
}

std::optional<std::string> cell_converter::convert_if_number(std::string_view cell,
                                                             const number_style& style) {
  if (style.decimal_mark != ',' && is_plain_number(cell)) return std::string{cell};
  if (!style.decimal_mark && style.currencies.empty()) return std::nullopt;
  const auto form = is_plain_number(cell) ? std::nullopt : form_of_cell(cell);
  const auto amount = types::split_amount(cell);
  const bool has_declared_currency = amount && std::ranges::count(style.currencies, amount->currency) > 0;
  const bool is_amount = is_plain_number(cell) || has_declared_currency
                         || (form && form->of == types::local_form::kind::amounts
                             && form->is == types::local_form::likelihood::certain);
  return is_amount ? to_number(cell, style) : std::nullopt;
}

std::string quote_cell(std::string_view text) {
  constexpr size_t shown_bytes_max = 60;
  if (text.size() > shown_bytes_max || !is_printable_line(text)) return pessoa::quoted(text, shown_bytes_max);
  return fmt::format("'{}'", text);
}

std::optional<size_t> find_column(std::string_view wanted, const std::vector<std::string_view>& names) {
  if (wanted.empty()) return std::nullopt;
  auto found = std::ranges::find(names, wanted);
  if (found == names.end()) {
    const auto is_alike = [letters = fold_case(wanted)](std::string_view name) {
      return fold_case(name) == letters;
    };
    if (std::ranges::count_if(names, is_alike) != 1) return std::nullopt;
    found = std::ranges::find_if(names, is_alike);
  }
  return static_cast<size_t>(found - names.begin());
}

} // namespace pessoa::formats

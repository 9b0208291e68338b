#include "services/formats/csv_summaries.hpp"

#include "schema/base/text.hpp"
#include "services/formats/csv_layout.hpp"

#include <algorithm>
#include <cmath>
#include <span>

namespace pessoa::formats {

namespace {

bool is_latin_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

bool has_digits(const csv_cell& cell) {
  return std::ranges::any_of(cell.text, [](char c) { return c >= '0' && c <= '9'; });
}

// Such as A3.
bool is_code(const csv_cell& cell) {
  return has_digits(cell) && trim_blanks(cell.text).find(' ') == std::string_view::npos;
}

bool is_label_of_totals(std::string_view text) {
  constexpr std::array<std::string_view, 7> labels{"total", "totals", "subtotal", "grand total",
                                                   "sum",   "summe",  "gesamt"};
  constexpr size_t label_bytes_max = 11;
  auto label = trim_blanks(text);
  if (label.ends_with(':')) label.remove_suffix(1);
  return label.size() <= label_bytes_max && std::ranges::count(labels, lower_case(label)) > 0;
}

// As in "North Total" and "Total 2026".
bool mentions_totals(const csv_cell& cell) {
  const auto label = trim_blanks(cell.text);
  const auto space = label.find(' ');
  return space != std::string_view::npos
         && (is_label_of_totals(label.substr(0, space))
             || is_label_of_totals(label.substr(label.rfind(' ') + 1)));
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
    } else if (is_latin_letter(c)) {
      return 0;
    }
  }
  return sign * digits / std::max(scale, 1.0);
}

} // namespace

bool has_only_figures(const csv_cell& cell) {
  // In UTF-8, the signs of currencies and the special spaces begin with C2 or E2.
  const auto begins_letter = [](char c) {
    return is_latin_letter(c) || (static_cast<uint8_t>(c) > 0xc2 && static_cast<uint8_t>(c) != 0xe2);
  };
  return has_digits(cell) && std::ranges::none_of(cell.text, begins_letter);
}

bool summary_finder::is_note(const csv_row& row, bool follows_empty_row) const {
  const auto& first = row.cells[0];
  if (row.cells.size() == 1 && !first.quoted && find_usual_delimiter(first.text)) return true;
  if (!has_records_) return false;
  const bool is_short = row.cells.size() < columns_.size(), is_alone = row.width() == 1;
  if (is_short && row.lacks_line_end && !has_short_rows_) return true;
  const bool may_be_second_header =
      follows_empty_row && has_amounts_ && std::ranges::none_of(row.cells, has_digits) && row.width() > 1
      && std::ranges::none_of(std::span{row.cells}.first(row.width()), &csv_cell::blank);
  if (may_be_second_header) return true;
  if (!is_alone && !is_short) return false;
  const auto text = trim_blanks(first.text);
  if (text.empty() || is_code(first) || has_only_figures(first)) return false;
  const bool reads_as_note = text.find(": ") != std::string_view::npos || text.find_first_of("(*#") == 0;
  return !has_words_in_first_column_ || (is_alone && (follows_empty_row || reads_as_note));
}

summary_finder::comparison summary_finder::compare_with_sums(const csv_row& row) const {
  constexpr double rounding = 1e-4, unlikely_amount = 100;
  comparison out;
  for (size_t i = 1; i < std::min(columns_.size(), row.cells.size()); ++i) {
    bool is_amount = false, is_sum = false;
    for (const auto& [mark, sum, subtotal, terms] : columns_[i].by_mark) {
      const auto amount = rough_amount(row.cells[i].text, mark);
      if (amount == 0) break;
      const auto equals = [&](double other) {
        return std::abs(amount - other) <= rounding * std::abs(other);
      };
      is_amount = true;
      out.has_subtotal = out.has_subtotal || equals(subtotal);
      if (terms < 2 || !equals(sum)) continue;
      is_sum = true;
      out.is_beyond_chance = out.is_beyond_chance || (terms > 2 && std::abs(amount) >= unlikely_amount);
    }
    out.amounts += is_amount ? 1 : 0;
    out.sums += is_sum ? 1 : 0;
  }
  return out;
}

void summary_finder::add_to_sums(const csv_row& row) {
  for (size_t i = 1; i < std::min(columns_.size(), row.cells.size()); ++i)
    for (auto& [mark, sum, subtotal, terms] : columns_[i].by_mark) {
      const auto amount = rough_amount(row.cells[i].text, mark);
      if (amount == 0) break;
      sum += amount;
      subtotal += amount;
      ++terms;
      has_amounts_ = true;
    }
}

void summary_finder::begin_group() {
  for (auto& column : columns_)
    for (auto& each : column.by_mark)
      each.subtotal = 0;
}

summary_finder::verdict summary_finder::judge(const csv_row& row, bool follows_empty_row) {
  if (columns_.size() < 2) return verdict::record;
  const auto& first = row.cells[0];
  const bool may_be_label = !has_only_figures(first),
             has_label = may_be_label && is_label_of_totals(first.text);
  const auto compared = may_be_label ? compare_with_sums(row) : comparison{};
  const auto rest = std::span{row.cells}.first(std::min(row.cells.size(), columns_.size())).subspan(1);
  const bool is_short = row.cells.size() < columns_.size();
  // Beside other words and without a sum, the label may be a name.
  if (((compared.sums > 0 || compared.has_subtotal) && (has_label || mentions_totals(first)))
      || (has_label
          && (is_short || std::ranges::any_of(rest, &csv_cell::blank)
              || std::ranges::all_of(rest, has_digits)))) {
    begin_group();
    return verdict::totals;
  }
  if (is_note(row, follows_empty_row)) return verdict::note;
  add_to_sums(row);
  has_records_ = true;
  has_short_rows_ = has_short_rows_ || is_short;
  has_words_in_first_column_ = has_words_in_first_column_ || (may_be_label && !is_code(first));
  const bool has_all_sums = compared.sums > 0 && compared.sums == compared.amounts && !has_digits(first);
  return has_all_sums || compared.is_beyond_chance ? verdict::totals_if_last : verdict::record;
}

} // namespace pessoa::formats

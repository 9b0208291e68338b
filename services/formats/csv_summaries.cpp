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

bool is_label_of_totals(const csv_cell& cell) {
  constexpr std::array<std::string_view, 7> labels{"total", "totals", "subtotal", "grand total",
                                                   "sum",   "summe",  "gesamt"};
  constexpr size_t label_bytes_max = 11;
  auto label = trim_blanks(cell.text);
  if (label.ends_with(':')) label.remove_suffix(1);
  return label.size() <= label_bytes_max && std::ranges::count(labels, lower_case(label)) > 0;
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
  return has_digits(cell) && std::ranges::none_of(cell.text, is_latin_letter);
}

bool summary_finder::is_note(const csv_row& row, bool follows_empty_row) const {
  const auto& first = row.cells[0];
  if (row.cells.size() == 1 && !first.quoted && find_usual_delimiter(first.text)) return true;
  const bool is_alone = row.width() == 1;
  if (!has_records_ || (!is_alone && row.cells.size() >= columns_.size())) return false;
  return !first.blank() && !has_only_figures(first)
         && (!has_words_in_first_column_ || (is_alone && follows_empty_row));
}

summary_finder::comparison summary_finder::compare_with_sums(const csv_row& row, bool adds) {
  constexpr double rounding = 1e-4, unlikely_amount = 100;
  comparison out;
  for (size_t i = 1; i < std::min(columns_.size(), row.cells.size()); ++i) {
    bool is_amount = false, is_sum = false;
    for (auto& [mark, sum, terms] : columns_[i].by_mark) {
      const auto amount = rough_amount(row.cells[i].text, mark);
      if (amount == 0) break;
      is_amount = true;
      if (terms > 1 && std::abs(amount - sum) <= rounding * std::abs(sum)) {
        is_sum = true;
        out.is_beyond_chance = out.is_beyond_chance || (terms > 2 && std::abs(amount) >= unlikely_amount);
      }
      if (!adds) continue;
      sum += amount;
      ++terms;
    }
    out.amounts += is_amount ? 1 : 0;
    out.sums += is_sum ? 1 : 0;
  }
  return out;
}

summary_finder::verdict summary_finder::judge(const csv_row& row, bool follows_empty_row) {
  if (columns_.size() < 2) return verdict::record;
  const auto& first = row.cells[0];
  const bool has_label = is_label_of_totals(first);
  if (!has_label && is_note(row, follows_empty_row)) return verdict::note;
  const auto compared = compare_with_sums(row, !has_label);
  if (has_label) {
    // Beside other words and without a sum, the label may be a name.
    const auto rest = std::span{row.cells}.first(std::min(row.cells.size(), columns_.size())).subspan(1);
    if (compared.sums > 0 || row.cells.size() < columns_.size() || std::ranges::any_of(rest, &csv_cell::blank)
        || std::ranges::all_of(rest, has_digits))
      return verdict::totals;
  }
  const bool may_be_label = !has_only_figures(first);
  has_records_ = true;
  has_words_in_first_column_ = has_words_in_first_column_ || (may_be_label && !first.blank());
  const bool has_all_sums = compared.sums > 0 && compared.sums == compared.amounts && !has_digits(first);
  return has_all_sums || (compared.is_beyond_chance && may_be_label) ? verdict::totals_if_last
                                                                     : verdict::record;
}

} // namespace pessoa::formats

#include "services/types/amount_text.hpp"

#include "services/types/number_text.hpp"

#include <algorithm>

namespace pessoa::types {

namespace {

constexpr std::string_view amount_digits = "0123456789";
constexpr std::string_view amount_blanks[] = {" ", "\t", "\u00a0", "\u202f"};

bool cut_front(std::string_view& text, std::string_view part) {
  if (!text.starts_with(part)) return false;
  text.remove_prefix(part.size());
  return true;
}

bool cut_either_end(std::string_view& text, std::string_view part) {
  if (cut_front(text, part)) return true;
  if (!text.ends_with(part)) return false;
  text.remove_suffix(part.size());
  return true;
}

// A sign may stand on either side of a currency.
bool cut_sign(std::string_view& side, std::string_view sign) {
  const auto trim = [&side] {
    while (std::ranges::any_of(amount_blanks, [&side](auto blank) { return cut_either_end(side, blank); })) {
    }
  };
  trim();
  const bool found = !side.empty() && cut_either_end(side, sign);
  trim();
  return found;
}

// The digits of a whole number in groups of three. In India only the last group has three, and the others two.
std::optional<std::string> without_groups(std::string_view whole, char group_mark) {
  const auto first = whole.find_first_not_of(amount_digits);
  if (first == std::string_view::npos) return std::string{whole};
  const auto mark = whole.substr(first, whole.find_first_of(amount_digits, first) - first);
  const bool is_known = mark == std::string_view{&group_mark, 1} || mark == "'" || mark == "\u2019"
                        || std::ranges::count(amount_blanks, mark) > 0;
  if (!is_known || first == 0 || first > 3 || whole[0] == '0') return std::nullopt;
  std::string out{whole.substr(0, first)};
  whole.remove_prefix(first);
  for (size_t inner_size = 0; cut_front(whole, mark);) {
    const auto group = whole.substr(0, whole.find_first_not_of(amount_digits));
    out += group;
    whole.remove_prefix(group.size());
    if (whole.empty()) return group.size() == 3 ? std::optional{out} : std::nullopt;
    if (inner_size == 0) inner_size = group.size() == 2 && mark == "," && first < 3 ? 2 : 3;
    if (group.size() != inner_size) break;
  }
  return std::nullopt;
}

} // namespace

bool skip_blanks(std::string_view& text) {
  const auto size = text.size();
  while (std::ranges::any_of(amount_blanks, [&text](auto blank) { return cut_front(text, blank); })) {
  }
  return text.size() < size;
}

std::optional<amount_text> split_amount(std::string_view text) {
  auto begin = text.find_first_of(amount_digits);
  if (begin == std::string_view::npos) return std::nullopt;
  const auto end = text.find_last_of(amount_digits) + 1;
  // $.50 begins with its mark, but the point of Fr.50 belongs to the currency.
  const bool follows_letter = begin > 1 && (text[begin - 2] | 0x20) >= 'a' && (text[begin - 2] | 0x20) <= 'z';
  if (begin > 0 && (text[begin - 1] == '.' || text[begin - 1] == ',') && !follows_letter) --begin;
  auto before = text.substr(0, begin), after = text.substr(end);
  const bool opens = cut_sign(before, "("), closes = cut_sign(after, ")");
  const bool has_minus = cut_sign(before, "-") || cut_sign(before, "\u2212"),
             has_plus = cut_sign(before, "+");
  const bool has_trailing_minus = cut_sign(after, "-");
  if (opens != closes || opens + has_minus + has_plus + has_trailing_minus > 1) return std::nullopt;
  if (!before.empty() && !after.empty()) return std::nullopt;
  return amount_text{opens || has_minus || has_trailing_minus, has_trailing_minus,
                     before.empty() ? after : before, text.substr(begin, end - begin)};
}

std::optional<std::string> plain_digits(std::string_view digits, char decimal_mark) {
  const auto whole_size = std::min({digits.find(decimal_mark), digits.find_first_of("eE"), digits.size()});
  auto out = without_groups(digits.substr(0, whole_size), decimal_mark == '.' ? ',' : '.');
  if (!out) return std::nullopt;
  auto rest = digits.substr(whole_size);
  if (cut_front(rest, {&decimal_mark, 1})) *out += '.';
  *out += rest;
  return split_number(*out) ? out : std::nullopt;
}

} // namespace pessoa::types

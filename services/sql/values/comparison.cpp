#include "services/sql/values/comparison.hpp"

#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

int compare_integers(__int128_t a, __int128_t b) { return a < b ? -1 : a > b ? 1 : 0; }

// Booleans, numbers, times, text, and then objects and arrays.
int rank_of(const value& of) {
  constexpr int ranks[std::variant_size_v<value>] = {9, 0, 1, 2, 5, 3, 4, 7, 8, 6, 6};
  // Other dates are text.
  if (const auto* date = std::get_if<far_date>(&of); date != nullptr && date->days < 0) return 4;
  return ranks[of.index()];
}

std::string_view without_trailing_zeros(std::string_view plain_number) {
  if (plain_number.find('.') != std::string_view::npos) {
    plain_number = plain_number.substr(0, plain_number.find_last_not_of('0') + 1);
    if (plain_number.ends_with('.')) plain_number.remove_suffix(1);
  }
  return plain_number == "-0" ? "0" : plain_number;
}

// The sign, the position of the first digit, and the digits without zeros at either end.
void append_sortable_number(std::string& out, const decimal& number) {
  if (!number.is_finite()) {
    out += number.is_nan() ? '4' : number.compare(decimal{}) > 0 ? '3' : '/';
    return;
  }
  const auto digits = number.units_text();
  const bool is_negative = digits.starts_with('-');
  const auto first = digits.find_first_not_of("-0");
  out += first == std::string::npos ? '1' : is_negative ? '0' : '2';
  if (first == std::string::npos) return;
  const auto begin = out.size();
  const auto magnitude = digits.size() - first + static_cast<size_t>(decimal::digits_max - number.scale());
  out.append({static_cast<char>(magnitude >> 8), static_cast<char>(magnitude)});
  out.append(digits, first, digits.find_last_not_of('0') + 1 - first) += '\0';
  if (is_negative) invert_bytes(out, begin);
}

void append_sortable_text(std::string& out, std::string_view text) {
  for (const char c : text) {
    out += c;
    if (c == '\0') out += '\1';
  }
  out.append(2, '\0');
}

// Only months can make a length pass 64 bits.
int64_t clamped_length(types::interval_value span) {
  return static_cast<int64_t>(std::clamp<__int128_t>(span.length(), INT64_MIN, INT64_MAX));
}

void append_sortable_interval(std::string& out, types::interval_value span) {
  const auto clamped = clamped_length(span);
  append_ordered(out, clamped);
  if (clamped != INT64_MIN && clamped != INT64_MAX) return;
  append_ordered(out, static_cast<int64_t>(span.length() / types::micros_per_day));
  append_ordered(out, static_cast<int64_t>(span.length() % types::micros_per_day));
}

types::interval_value normal_interval(types::interval_value span) {
  if (clamped_length(span) == span.length()) return types::interval_in_days(clamped_length(span));
  const auto months = std::clamp<__int128_t>(span.length() / types::micros_per_month, INT32_MIN, INT32_MAX);
  auto out = types::interval_in_days(static_cast<int64_t>(span.length() - months * types::micros_per_month));
  out.months = static_cast<int32_t>(months);
  return out;
}

} // namespace

std::optional<std::string_view> normal_number(std::string_view text) {
  const auto number = types::split_number(text);
  if (!number || !number->is_plain) return std::nullopt;
  return without_trailing_zeros(text);
}

bool has_finer_digits(std::string_view time) {
  constexpr size_t fraction_digits_max = 6;
  const auto point = time.find_first_of(".,");
  if (point == std::string_view::npos) return false;
  const auto fraction = time.substr(point + 1, time.find_first_not_of("0123456789", point + 1) - point - 1);
  return fraction.find_first_not_of('0', fraction_digits_max) != std::string_view::npos;
}

std::optional<std::string> normal_time(std::string_view text, const types::time_zone& zone) {
  const auto utc = has_finer_digits(text) ? std::nullopt : zone.parse_calendar(text);
  if (!utc || *utc < types::time_micros_min || *utc > types::time_micros_max) return std::nullopt;
  return types::format_rfc3339(*utc);
}

size_t scale_of(std::string_view number) { return number.size() - std::min(number.size(), number.find('.')); }

int compare(const value& a, const value& b) {
  if (a.index() != b.index()) return rank_of(a) - rank_of(b);
  if (const auto* number = std::get_if<decimal>(&a)) return number->compare(std::get<decimal>(b));
  if (const auto* text = text_in(a)) return text->compare(*text_in(b));
  if (const auto* whole = std::get_if<int64_t>(&a)) return compare_integers(*whole, std::get<int64_t>(b));
  if (const auto* time = std::get_if<time_value>(&a))
    return compare_integers(time->micros, std::get<time_value>(b).micros);
  if (const auto* span = std::get_if<types::interval_value>(&a))
    return compare_integers(span->length(), std::get<types::interval_value>(b).length());
  if (const auto* date = std::get_if<far_date>(&a))
    return compare_integers(date->days, std::get<far_date>(b).days);
  return is_null(a) ? 0 : compare_integers(std::get<bool>(a), std::get<bool>(b));
}

value sort_key(const value& member, const types::time_zone& zone) {
  const auto* text = text_in(member);
  if (text == nullptr) return member;
  // A string such as the hash 12e4567 is too large for a number, and stays text.
  if (const auto number = types::split_number(*text);
      number
      && (std::holds_alternative<json_number>(member)
          || std::ssize(*text) + std::abs(number->exponent) <= decimal::digits_max))
    return decimal{*number};
  if (const auto time = zone.parse_calendar(*text)) return time_value{*time};
  return member;
}

bool are_equal_members(const value& a, const value& b) {
  if (const auto* respelt = std::get_if<respelt_text>(&a))
    return are_equal_members(b, respelt->text->own) || are_equal_members(b, respelt->text->normal);
  if (std::holds_alternative<respelt_text>(b)) return are_equal_members(b, a);
  if (a.index() == b.index() && !std::holds_alternative<json_number>(a)) return compare(a, b) == 0;
  const auto *left = text_in(a), *right = text_in(b);
  if (left == nullptr) return right != nullptr && types::parse_boolean(*right) == std::get<bool>(a);
  if (right == nullptr) return types::parse_boolean(*left) == std::get<bool>(b);
  if (a.index() == b.index() && *left == *right) return true;
  const auto first = types::split_number(*left), second = types::split_number(*right);
  if (!first || !second) return false;
  const bool has_code = (!first->is_plain && std::holds_alternative<std::string>(a))
                        || (!second->is_plain && std::holds_alternative<std::string>(b));
  return !has_code && decimal{*first}.compare(decimal{*second}) == 0;
}

std::optional<int> compare_members(const value& a, const value& b, const types::time_zone& zone) {
  const auto left = sort_key(a, zone), right = sort_key(b, zone);
  if (left.index() == right.index()) return compare(left, right);
  if (is_empty_text(left) || is_empty_text(right)) return std::nullopt;
  throw data_error{describe(a) + " and " + describe(b) + " are of different kinds; cast both to one type"};
}

value normalized(const value& of) {
  if (const auto* span = std::get_if<types::interval_value>(&of)) return normal_interval(*span);
  if (const auto* number = std::get_if<json_number>(&of)) {
    const auto parts = types::split_number(number->text);
    if (!parts) return of;
    if (!parts->is_plain) return normalized(decimal{*parts});
  } else if (const auto* exact = std::get_if<decimal>(&of); exact == nullptr || !exact->is_finite()) {
    return of;
  }
  return json_number{std::string{without_trailing_zeros(to_text(of))}};
}

void append_group_key(std::string& out, const value& of) {
  if (const auto* text = std::get_if<std::string>(&of)) return append_bytes(out += 's', *text);
  if (const auto* respelt = std::get_if<respelt_text>(&of))
    return append_bytes(out += respelt->text->is_tree ? 'j' : 's', respelt->text->normal);
  if (const auto* number = std::get_if<json_number>(&of))
    if (const auto plain = normal_number(number->text)) return append_bytes(out += 's', *plain);
  if (is_null(of))
    out += 'n';
  else
    append_bytes(out += std::holds_alternative<json_tree>(of) ? 'j' : 's', to_text(normalized(of)));
}

void append_join_key(std::string& out, const value& of) {
  const auto* respelt = std::get_if<respelt_text>(&of);
  const auto* text = respelt != nullptr ? &respelt->text->normal : std::get_if<std::string>(&of);
  if (const auto number = text != nullptr ? normal_number(*text) : std::nullopt)
    return append_bytes(out += 's', *number);
  append_group_key(out, of);
}

void append_ordered(std::string& out, int64_t number) {
  const auto bits = static_cast<uint64_t>(number) ^ uint64_t { 1 } << 63;
  for (int shift = 56; shift >= 0; shift -= 8)
    out += static_cast<char>(bits >> shift);
}

void append_sortable(std::string& out, const value& of) {
  out += static_cast<char>('a' + rank_of(of));
  if (const auto* number = std::get_if<decimal>(&of)) return append_sortable_number(out, *number);
  if (const auto* text = text_in(of)) return append_sortable_text(out, *text);
  if (const auto* whole = std::get_if<int64_t>(&of)) return append_ordered(out, *whole);
  if (const auto* time = std::get_if<time_value>(&of)) return append_ordered(out, time->micros);
  if (const auto* span = std::get_if<types::interval_value>(&of)) return append_sortable_interval(out, *span);
  if (const auto* date = std::get_if<far_date>(&of)) return append_ordered(out, date->days);
  out += std::get<bool>(of) ? '1' : '0';
}

void invert_bytes(std::string& bytes, size_t from) {
  for (; from < bytes.size(); ++from)
    bytes[from] = static_cast<char>(~bytes[from]);
}

} // namespace pessoa::sql

#include "services/sql/values/decimal.hpp"

#include "schema/base/text.hpp"
#include "services/sql/values/data_error.hpp"
#include "services/types/time_text.hpp"

#include <boost/multiprecision/cpp_int.hpp>

#include <algorithm>
#include <array>

namespace pessoa::sql {

namespace {

using big_integer =
    boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>, boost::multiprecision::et_off>;

constexpr int32_t narrow_digits_max = 18;
constexpr auto narrow_powers = [] {
  std::array<int64_t, narrow_digits_max + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i)
    powers[i] = powers[i - 1] * 10;
  return powers;
}();

big_integer power_of_ten(int32_t exponent) {
  if (exponent <= narrow_digits_max) return narrow_powers[static_cast<size_t>(exponent)];
  return pow(big_integer{10}, static_cast<unsigned>(exponent));
}

[[noreturn]] void throw_too_long() {
  throw data_error{"a number has more than " + std::to_string(decimal::digits_max) + " digits"};
}

big_integer divide(const big_integer& dividend, const big_integer& divisor, decimal::rounding mode) {
  if (divisor == 0) throw data_error{"division by zero"};
  big_integer quotient, rest;
  divide_qr(dividend, divisor, quotient, rest);
  if (rest == 0) return quotient;
  const int sign = dividend.sign() * divisor.sign();
  const bool grows = mode == decimal::rounding::half_away_from_zero
                         ? abs(rest) * 2 >= abs(divisor)
                         : (mode == decimal::rounding::up) == (sign > 0);
  return grows ? quotient + sign : quotient;
}

// PostgreSQL counts in base 10,000, and chooses the scale of a quotient by its operands' first digits.
struct leading_digit {
  int64_t weight = 0;
  int digit = 0;
};

leading_digit find_leading_digit(const big_integer& units, int32_t scale) {
  if (units == 0) return {};
  auto digits = abs(units).str();
  const auto exponent = std::ssize(digits) - 1 - scale, weight = types::floor_div(exponent, 4);
  digits.resize(static_cast<size_t>(exponent - 4 * weight + 1), '0');
  return {weight, std::stoi(digits)};
}

} // namespace

struct decimal::wide {
  big_integer units;
};

decimal decimal::from_wide(wide units, int32_t scale) {
  static const auto limit = power_of_ten(digits_max);
  if (scale > digits_max) throw_too_long();
  decimal out{0, scale};
  if (units.units >= INT64_MIN && units.units <= INT64_MAX)
    out.units_ = units.units.convert_to<int64_t>();
  else if (abs(units.units) < limit)
    out.wide_ = std::make_shared<const wide>(std::move(units));
  else
    throw_too_long();
  return out;
}

decimal::wide decimal::widened(int32_t scale) const {
  return {(wide_ ? wide_->units : big_integer{units_}) * power_of_ten(scale - scale_)};
}

std::optional<int64_t> decimal::narrow_at(int32_t scale) const {
  int64_t out = 0;
  if (wide_ || scale - scale_ > narrow_digits_max
      || __builtin_mul_overflow(units_, narrow_powers[static_cast<size_t>(scale - scale_)], &out))
    return std::nullopt;
  return out;
}

decimal::decimal(const types::number_text& text) {
  const auto digits = text.whole.size() + text.fraction.size();
  auto accumulate = [&text](auto units) {
    for (const auto part : {text.whole, text.fraction})
      for (const char digit : part)
        units = units * 10 + (digit - '0');
    return text.negative ? -units : units;
  };
  if (digits <= narrow_digits_max && text.exponent == 0) {
    units_ = accumulate(int64_t{0});
    scale_ = static_cast<int32_t>(text.fraction.size());
    return;
  }
  if (digits > size_t{2} * digits_max || std::abs(text.exponent) > 2 * digits_max) throw_too_long();
  const auto scale = static_cast<int32_t>(text.fraction.size()) - text.exponent;
  *this = from_wide({accumulate(big_integer{0}) * power_of_ten(std::max(0, -scale))}, std::max(0, scale));
}

std::optional<decimal> decimal::parse_special(std::string_view text) {
  if (text.empty() || text.back() <= '9') return std::nullopt;
  const auto word = lower_case(text.substr(text.front() == '-' || text.front() == '+' ? 1 : 0));
  if (word == "infinity" || word == "inf") return infinity(text.front() == '-' ? -1 : 1);
  return word == "nan" && text.size() == word.size() ? std::optional{infinity(0)} : std::nullopt;
}

int decimal::sign() const {
  if (!is_finite()) return scale_ == lowest_scale ? -1 : scale_ == highest_scale ? 1 : 0;
  return wide_ ? wide_->units.sign() : units_ < 0 ? -1 : units_ > 0 ? 1 : 0;
}

decimal operator+(const decimal& a, const decimal& b) {
  if (a.is_finite() != b.is_finite()) return a.is_finite() ? b : a;
  if (!a.is_finite()) return a.scale_ == b.scale_ ? a : decimal::infinity(0);
  const auto scale = std::max(a.scale_, b.scale_);
  const auto left = a.narrow_at(scale), right = b.narrow_at(scale);
  if (int64_t sum = 0; left && right && !__builtin_add_overflow(*left, *right, &sum))
    return decimal{sum, scale};
  return decimal::from_wide({a.widened(scale).units + b.widened(scale).units}, scale);
}

decimal operator*(const decimal& a, const decimal& b) {
  if (!a.is_finite() || !b.is_finite()) return decimal::infinity(a.sign() * b.sign());
  const auto scale = a.scale_ + b.scale_;
  if (int64_t product = 0; !a.wide_ && !b.wide_ && scale <= decimal::digits_max
                           && !__builtin_mul_overflow(a.units_, b.units_, &product))
    return decimal{product, scale};
  return decimal::from_wide({a.widened(a.scale_).units * b.widened(b.scale_).units}, scale);
}

decimal operator/(const decimal& a, const decimal& b) {
  constexpr int64_t significant_digits_min = 16;
  if (a.is_nan() || b.is_nan()) return decimal::infinity(0);
  if (!b.is_finite()) return a.is_finite() ? decimal{} : decimal::infinity(0);
  if (!a.is_finite() && b.sign() == 0) throw data_error{"division by zero"};
  if (!a.is_finite()) return decimal::infinity(a.sign() * b.sign());
  const auto divisor = b.widened(b.scale_).units;
  const auto above = find_leading_digit(a.widened(a.scale_).units, a.scale_),
             below = find_leading_digit(divisor, b.scale_);
  const auto weight = above.weight - below.weight - (above.digit <= below.digit ? 1 : 0);
  const auto scale = static_cast<int32_t>(std::clamp<int64_t>(
      significant_digits_min - 4 * weight, std::max(a.scale_, b.scale_), decimal::digits_max));
  return decimal::from_wide(
      {divide(a.widened(scale + b.scale_).units, divisor, decimal::rounding::half_away_from_zero)}, scale);
}

decimal operator%(const decimal& a, const decimal& b) {
  if (!a.is_finite() || !b.is_finite()) return (a / b).is_finite() ? a : decimal::infinity(0);
  const auto scale = std::max(a.scale_, b.scale_);
  const auto left = a.narrow_at(scale), right = b.narrow_at(scale);
  if (left && right && *right > 0) return decimal{*left % *right, scale};
  const auto divisor = b.widened(scale).units;
  if (divisor == 0) throw data_error{"division by zero"};
  return decimal::from_wide({a.widened(scale).units % divisor}, scale);
}

decimal decimal::operator-() const {
  if (!is_finite()) return infinity(-sign());
  if (!wide_ && units_ != INT64_MIN) return decimal{-units_, scale_};
  return from_wide({-widened(scale_).units}, scale_);
}

int decimal::compare(const decimal& other) const {
  if (!is_finite() || !other.is_finite()) {
    const auto place = [](const decimal& of) { return of.is_finite() ? 0 : of.is_nan() ? 2 : of.sign(); };
    return place(*this) - place(other);
  }
  const auto scale = std::max(scale_, other.scale_);
  const auto left = narrow_at(scale), right = other.narrow_at(scale);
  if (left && right) return *left < *right ? -1 : *left > *right ? 1 : 0;
  return widened(scale).units.compare(other.widened(scale).units);
}

decimal decimal::rounded(int32_t scale, rounding mode) const {
  if (scale == scale_ || !is_finite()) return *this;
  if (scale > digits_max) throw_too_long();
  if (scale > scale_) return from_wide(widened(scale), scale);
  scale = std::max(scale, -digits_max - 1);
  const auto units = divide(widened(scale_).units, power_of_ten(scale_ - scale), mode);
  return from_wide({units * power_of_ten(std::max(0, -scale))}, std::max(0, scale));
}

std::optional<int64_t> decimal::to_integer() const { return rounded(0).units(); }

std::string decimal::units_text() const { return wide_ ? wide_->units.str() : std::to_string(units_); }

std::string decimal::to_string() const {
  if (!is_finite()) return is_nan() ? "NaN" : sign() < 0 ? "-Infinity" : "Infinity";
  auto text = units_text();
  if (scale_ == 0) return text;
  const size_t sign = text.front() == '-' ? 1 : 0, scale = static_cast<size_t>(scale_);
  if (text.size() - sign <= scale) text.insert(sign, scale + 1 - (text.size() - sign), '0');
  return text.insert(text.size() - scale, 1, '.');
}

} // namespace pessoa::sql

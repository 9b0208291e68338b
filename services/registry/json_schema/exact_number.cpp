#include "services/registry/json_schema/exact_number.hpp"

#include "services/types/number_text.hpp"

#include <algorithm>
#include <cstdlib>

namespace pessoa::registry::json_schema {

std::optional<exact_number> exact_number::parse(std::string_view text) {
  constexpr int64_t exponent_end = 1'000'000;
  const auto parts = types::split_number(text);
  if (!parts || std::abs(parts->exponent) >= exponent_end) return std::nullopt;
  const auto digits = std::string{parts->whole}.append(parts->fraction);
  const auto first = digits.find_first_not_of('0'), last = digits.find_last_not_of('0');
  exact_number number;
  if (first == std::string::npos) return number;
  number.negative_ = parts->negative;
  number.digits_ = digits.substr(first, last + 1 - first);
  number.exponent_ =
      parts->exponent + static_cast<int64_t>(parts->whole.size()) - static_cast<int64_t>(last + 1);
  if (std::abs(number.exponent_) >= exponent_end) return std::nullopt;
  return number;
}

std::string exact_number::text() const {
  constexpr int64_t zeros_max = 20;
  if (digits_.empty()) return "0";
  const std::string minus = negative_ ? "-" : "";
  if (exponent_ > zeros_max || magnitude() < -zeros_max)
    return minus + digits_ + "e" + std::to_string(exponent_);
  if (exponent_ >= 0) return minus + digits_ + std::string(static_cast<size_t>(exponent_), '0');
  if (magnitude() <= 0) return minus + "0." + std::string(static_cast<size_t>(-magnitude()), '0') + digits_;
  const auto point = static_cast<size_t>(magnitude());
  return minus + digits_.substr(0, point) + "." + digits_.substr(point);
}

bool exact_number::is_multiple_of(const exact_number& divisor) const {
  if (*this == divisor) return true;
  if (exponent_ < divisor.exponent_ || divisor.digits_.size() > 18) return false;
  const uint64_t modulus = std::stoull(divisor.digits_);
  // The modulus has fewer than 64 factors 2 or 5, so further zeros cannot help.
  const auto zeros = static_cast<size_t>(std::min<int64_t>(exponent_ - divisor.exponent_, 64));
  uint64_t rest = 0;
  for (const char digit : digits_ + std::string(zeros, '0'))
    rest = (rest * 10 + static_cast<uint64_t>(digit - '0')) % modulus;
  return rest == 0;
}

std::strong_ordering exact_number::operator<=>(const exact_number& other) const {
  if (sign() != other.sign()) return sign() <=> other.sign();
  const auto &left = negative_ ? other : *this, &right = negative_ ? *this : other;
  if (left.magnitude() != right.magnitude()) return left.magnitude() <=> right.magnitude();
  return left.digits_ <=> right.digits_;
}

} // namespace pessoa::registry::json_schema

// SQL's numeric: an exact decimal number with a scale, computed as PostgreSQL does. The only user of Boost's cpp_int.
//
// It has NaN and the infinities too.
// A result of more than `digits_max` digits throws data_error, and so does a division by zero.
#pragma once

#include "services/types/number_text.hpp"

#include <memory>
#include <string>

namespace pessoa::sql {

class decimal {
public:
  static constexpr int32_t digits_max = 1000;

  decimal() = default;
  // units / 10^scale. Requires: 0 <= scale <= digits_max.
  explicit decimal(int64_t units, int32_t scale = 0) : units_(units), scale_(scale) {}
  explicit decimal(const types::number_text& text);

  // NaN, Infinity or -Infinity, also in PostgreSQL's other spellings, such as inf. None for other text.
  static std::optional<decimal> parse_special(std::string_view text);

  friend decimal operator+(const decimal& a, const decimal& b);
  friend decimal operator*(const decimal& a, const decimal& b);
  friend decimal operator/(const decimal& a, const decimal& b);
  friend decimal operator%(const decimal& a, const decimal& b);
  decimal operator-() const;
  // Below, at or above 0, by value: 7 equals 7.0. NaN equals itself, and is the greatest.
  [[nodiscard]] int compare(const decimal& other) const;

  enum class rounding : uint8_t { half_away_from_zero, down, up };
  // A negative scale rounds to tens, hundreds and so on.
  [[nodiscard]] decimal rounded(int32_t scale, rounding mode = rounding::half_away_from_zero) const;
  // Rounded. None beyond 64 bits.
  [[nodiscard]] std::optional<int64_t> to_integer() const;
  // With all digits of its scale, and without an exponent.
  [[nodiscard]] std::string to_string() const;
  // The same without the point and leading zeros. Requires: it is finite.
  [[nodiscard]] std::string units_text() const;

  [[nodiscard]] bool is_finite() const { return scale_ >= 0; }
  [[nodiscard]] bool is_nan() const { return scale_ == nan_scale; }
  // Each of the numbers that are not finite has a negative scale of its own.
  [[nodiscard]] int32_t scale() const { return scale_; }
  // None beyond 64 bits.
  [[nodiscard]] std::optional<int64_t> units() const {
    return wide_ || !is_finite() ? std::nullopt : std::optional{units_};
  }

private:
  struct wide;
  static constexpr int32_t lowest_scale = -3, highest_scale = -2, nan_scale = -1;
  // NaN for a sign of 0.
  static decimal infinity(int sign) {
    return decimal{0, sign < 0 ? lowest_scale : sign > 0 ? highest_scale : nan_scale};
  }
  // 0 for NaN.
  [[nodiscard]] int sign() const;
  static decimal from_wide(wide units, int32_t scale);
  // The units at a scale that is not below its own.
  [[nodiscard]] wide widened(int32_t scale) const;
  [[nodiscard]] std::optional<int64_t> narrow_at(int32_t scale) const;

  int64_t units_ = 0;
  int32_t scale_ = 0;
  std::shared_ptr<const wide> wide_; // instead of units_, beyond 64 bits
};

} // namespace pessoa::sql

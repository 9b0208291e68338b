// A JSON number by its digits, so that no two numbers are rounded into one.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::registry::json_schema {

class exact_number {
public:
  // None if the exponent is a million or more. Requires: a JSON number.
  static std::optional<exact_number> parse(std::string_view text);

  // The same for all spellings of a value.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] int sign() const { return digits_.empty() ? 0 : negative_ ? -1 : 1; }
  [[nodiscard]] bool is_integer() const { return exponent_ >= 0; }
  // Also false if the divisor is another number of more than 18 digits. Requires: neither is 0.
  [[nodiscard]] bool is_multiple_of(const exact_number& divisor) const;

  std::strong_ordering operator<=>(const exact_number& other) const;
  bool operator==(const exact_number&) const = default;

private:
  [[nodiscard]] int64_t magnitude() const { return static_cast<int64_t>(digits_.size()) + exponent_; }

  bool negative_ = false;
  std::string digits_;   // without zeros at either end
  int64_t exponent_ = 0; // of ten, for the last digit
};

} // namespace pessoa::registry::json_schema

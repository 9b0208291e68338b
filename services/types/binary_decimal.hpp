// Decimals as Avro and Kafka Connect store them: an unscaled integer in bytes, and a scale.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa::types {

// Converting takes quadratic time.
inline constexpr int32_t decimal_digits_max = 10'000;

// `unscaled` is a big-endian two's complement. A scale below 0 or above decimal_digits_max becomes an exponent.
result<std::string> format_decimal(std::string_view unscaled, int32_t scale);
// As short as it can be.
std::string to_twos_complement(std::string_view digits, bool negative);

} // namespace pessoa::types

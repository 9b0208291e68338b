// Sizes, durations and rates as people type them, for all flags, settings and files.
//
// A quantity is a decimal number without a sign (5, 1.5, .5), at most one space, and a unit, whose case matters. Sizes
// and durations are computed exactly. Ranges, and words such as -1 or "unlimited", are the caller's business.
//
// Errors are invalid_argument. Their messages leave out the text and continue "TEXT is ", so that the caller can name
// its flag or key.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa {

// Bytes. No unit and B are 1; k, K, kB, KB, M, MB, G, GB and TB are powers of 1000; KiB, MiB, GiB and TiB of 1024.
// `expected` describes the value to a user who typed something else.
result<int64_t> parse_size(std::string_view text,
                           std::string_view expected = "a size such as 64KiB, 500MB or 1.5GiB");

// What becomes of a fraction of a millisecond.
enum class rounding : uint8_t { reject, nearest };

// The units are ms, s, m or min, h and d. A number without a unit is rejected: seconds and milliseconds are too easily
// confused.
result<int64_t> parse_milliseconds(std::string_view text, rounding fractions = rounding::reject);

// The amount in a rate such as 64MiB/s or 10k/s. The /s is optional.
std::string_view without_per_second(std::string_view text);

// Events per second, which may be a fraction: 1000, 2.5/s, 10k. The units are k, K, M and G, powers of 1000.
result<double> parse_per_second(std::string_view text);

// on, off, true, false
result<bool> parse_switch(std::string_view text);

// False if the text has only digits, points, signs and white space. A setting whose name has the unit, such as
// linger.ms, reads that as Kafka's plain number.
bool has_unit(std::string_view text);

// In the largest unit that is exact. Both require a value above 0.
std::string format_size(int64_t bytes);
std::string format_milliseconds(int64_t milliseconds);
// Rounded: "12.3 MB"
std::string format_bytes(double bytes);
std::string format_decimal(double number, int decimals);

} // namespace pessoa

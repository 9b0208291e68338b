// The range to read, as users write it: start|end|N|+N|-N|@TIME|A:B.
//
// `beginning` and `earliest` are start, `latest` is end. +N counts records from the start, -N from the end; offset_help lists the
// forms of TIME. A:B reads from A up to, not including, B; either may be left out (10: , :end).
#pragma once

#include "schema/base/result.hpp"
#include "schema/ids.hpp"

#include <optional>
#include <string_view>

namespace pessoa::formats {

inline constexpr std::string_view offset_help =
    "Offsets: start (or earliest), end (or latest), N, +N (skip N records), -N (the last N records), @TIME.\n"
    "Times: @-1h for an hour ago; @18:00 (today), @2026-12-25 or @2026-12-25T18:00 in local time; RFC 3339; "
    "seconds or\n"
    "milliseconds since 1970.\n";

struct place {
  enum class kind : uint8_t { start, end, exact, from_start, from_end, time } of = kind::start;
  int64_t number = 0; // of exact, from_start, from_end; milliseconds of time
  friend bool operator==(const place&, const place&) = default;
};

struct reading_range {
  place from;
  std::optional<place> to;
};

// `now` gives "-1h" its meaning. Error: invalid_argument, with what is known.
result<reading_range> parse_offset(std::string_view text, timestamp now);

} // namespace pessoa::formats

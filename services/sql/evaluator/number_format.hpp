// The formats of to_number, such as 'L9G999D99'. G is a comma and D a point, as in PostgreSQL with the locale C.
#pragma once

#include "services/sql/values/value.hpp"

namespace pessoa::sql {

struct number_format {
  enum class symbol : uint8_t {
    literal,
    digit,
    point,
    comma,
    currency,
    minus,
    plus,
    minus_or_plus,
    // -- these take no place of their own in the text ---
    adjacent_sign,
    brackets,
    unpadded,
    unsupported
  };
  struct part {
    symbol of;
    std::string text;
  };

  // Throws refusal, which names the pattern that it lacks.
  number_format(const std::string& format, size_t position);

  [[nodiscard]] bool has(symbol wanted) const { return (symbols >> static_cast<unsigned>(wanted) & 1U) != 0; }

  std::string text;
  std::vector<part> parts;
  uint32_t symbols = 0; // a bit for each that it has
  size_t whole_digits = 0, fraction_digits = 0;
};

// Gives PostgreSQL's number, or throws data_error. It also throws where PostgreSQL would lose a sign or a digit other than
// the last ones of the fraction, or would join digits across a decimal mark.
decimal read_number(const number_format& format, std::string_view text);

} // namespace pessoa::sql

// A regular expression for topics' names, as Kafka's consumers send it (RE2's syntax), matched in linear time, so
// that no pattern can keep the coordinator busy.
//
//   letters, digits, - _ and other plain characters, . [a-z] [^a-z] \d \w \s \D \W \S, \ before punctuation,
//   (...) (?:...) | * + ? {n} {n,} {n,m}, their lazy forms, ^ $ \A \z, (?i) at the beginning
//
// The whole name has to match. Refused, with the place: back-references and looking around, as in RE2; also word boundaries,
// classes by name, code points, flags but (?i), and what would need more than `steps_max` steps.
#pragma once

#include "schema/base/result.hpp"

#include <bitset>
#include <string_view>
#include <vector>

namespace pessoa::protocol {

class topic_pattern {
public:
  static constexpr size_t steps_max = 1000;

  // Errors: invalid_argument.
  static result<topic_pattern> parse(std::string_view text);
  [[nodiscard]] bool matches(std::string_view name) const;

private:
  friend class pattern_parser;
  enum class kind : uint8_t { one_of, fork, begin, end, found };
  struct step {
    kind what;
    size_t next = 0, other = 0;       // steps; `other`: of a fork
    std::bitset<256> characters = {}; // of one_of
  };
  std::vector<step> steps_;
  size_t first_ = 0;
};

} // namespace pessoa::protocol

// A regular expression for topic names, as Kafka's consumers send it. The syntax and the engine are RE2's:
// matching takes linear time and bounded memory, whatever the pattern.
//
// The whole name has to match. Patterns and names are read as bytes.
#pragma once

#include "schema/base/result.hpp"

#include <memory>
#include <string_view>

namespace re2 {
class RE2;
}

namespace pessoa::protocol {

class topic_pattern {
public:
  static constexpr size_t text_bytes_max = 4096;
  // For the compiled pattern and RE2's caches. It also bounds the work for each character of a name.
  static constexpr size_t memory_bytes_max = 128u << 10;

  // Errors: invalid_argument (bad syntax, or above one of the limits).
  static result<topic_pattern> parse(std::string_view text);
  [[nodiscard]] bool matches(std::string_view name) const;

private:
  explicit topic_pattern(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

} // namespace pessoa::protocol

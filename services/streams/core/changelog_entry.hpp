// The value of a changelog's record, for the migrations that work on stored state. docs/internals/formats/streams.md
#pragma once

#include "services/streams/core/number_bytes.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace pessoa::streams {

struct changelog_entry {
  int64_t time = 0, extra = 0;
  std::optional<std::string> value = {};

  // Throws std::invalid_argument.
  static changelog_entry decode(std::string_view bytes) {
    changelog_entry out{take_number(bytes), take_number(bytes)};
    if (!bytes.empty()) out.value = bytes.substr(1);
    return out;
  }

  [[nodiscard]] std::string encode() const {
    std::string out;
    append_number(out, time);
    append_number(out, extra);
    return value ? out.append(1, '=').append(*value) : out;
  }
};

} // namespace pessoa::streams

// The options that say how an input is read, as the command's flags and as the HTTP API's parameters.
#pragma once

#include "services/formats/input_format.hpp"

#include <span>

namespace pessoa::formats {

struct input_option {
  enum class values : uint8_t { none, one, many };
  std::string_view flags; // "-Z,--null"
  std::string_view parameter;
  values takes;
  // Error: invalid_argument.
  result<void> (*set)(input_options& target, const std::string& text);
  std::string_view help;
  bool input_options::*flag = nullptr; // in place of `set`, if it takes no value
};

std::span<const input_option> input_option_table();

// For a remedy: "--totals skip" for the command, and "totals=skip" for the console. Requires: `flag` is an option's first one.
std::string option_text(std::string_view flag, remedy_wording wording,
                        std::optional<std::string_view> value = std::nullopt);

} // namespace pessoa::formats

// The values of scenario files as texts, for the simulator and the test kit.
#pragma once

#include "schema/base/result.hpp"
#include "schema/files/toml_file.hpp"
#include "schema/topic_config.hpp"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>

namespace pessoa::sim {

// A text, number or switch as text.
inline std::optional<std::string> text_of(const toml::node& value) {
  if (auto* text = value.as_string()) return text->get();
  if (auto* integer = value.as_integer()) return std::to_string(integer->get());
  if (auto* real = value.as_floating_point()) return fmt::format("{}", real->get());
  if (auto* flag = value.as_boolean()) return flag->get() ? "true" : "false";
  return std::nullopt;
}

// One entry of `timeline`, for parse_step(). Error: invalid_argument.
inline result<std::map<std::string, std::string>> keys_of_step(const toml::node& value) {
  auto* table = value.as_table();
  if (table == nullptr) return error{ec::invalid_argument, "a step is a table { at, do, who, for }"};
  std::map<std::string, std::string> keys;
  for (auto&& [key, entry] : *table) {
    auto text = text_of(entry);
    if (!text) return error{ec::invalid_argument, pessoa::quoted(key.str()) + " takes one value, in quotes"};
    keys.emplace(key.str(), *text);
  }
  return keys;
}

} // namespace pessoa::sim

// Parses and prints nlohmann's JSON values. Its own parse() and dump() are templates that every unit would compile again; these
// are compiled once, in the library pessoa_json, for nlohmann::json and nlohmann::ordered_json.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

namespace pessoa::json_io {

// Throws nlohmann's exceptions. The filter sees each event, and drops the values for which it returns false.
template <class Json>
[[nodiscard]] Json parse(std::string_view text, const typename Json::parser_callback_t& filter = nullptr);

// Invalid text gives a value that is_discarded().
template <class Json>
[[nodiscard]] Json try_parse(std::string_view text, const typename Json::parser_callback_t& filter = nullptr);

[[nodiscard]] bool is_valid(std::string_view text);

struct print_options {
  int indent = -1;                    // spaces for each level; -1 prints one line
  bool ascii_only = false;            // escapes all other characters
  bool replaces_invalid_utf8 = false; // with U+FFFD; otherwise print() throws
};

template <class Json>
[[nodiscard]] std::string print(const Json& value, print_options options = {});

} // namespace pessoa::json_io

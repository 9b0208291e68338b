// JSON of commands: fields stay in the order in which they are written, names are camelCase and a contract.
#pragma once

#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace pessoa::program {

using json = nlohmann::ordered_json;

// On one line. Bytes that are not UTF-8 (a hostile error text) become U+FFFD rather than an exception.
inline std::string print(const json& value) { return json_io::print(value, {.replaces_invalid_utf8 = true}); }

} // namespace pessoa::program

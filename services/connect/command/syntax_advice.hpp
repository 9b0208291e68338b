// The remedy for a connector's file that is not TOML.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace pessoa::connect {

// The line and the column of the error count from 1, and the column counts characters.
std::string advise_on_toml(std::string_view text, size_t line, size_t column);

} // namespace pessoa::connect

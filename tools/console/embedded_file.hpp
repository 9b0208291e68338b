// The files of pages/, openapi.json and Chart.js, which embed.cmake puts into the program.
#pragma once

#include <optional>
#include <string_view>

namespace pessoa::console {

std::optional<std::string_view> embedded_file(std::string_view name);

} // namespace pessoa::console

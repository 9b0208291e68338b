// Paths with placeholders, such as "topics/{topic}/records".
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::console {

// The values of the placeholders, decoded and never empty; none if the path is another.
std::optional<std::vector<std::string>> match_pattern(std::string_view pattern, std::string_view path);

} // namespace pessoa::console

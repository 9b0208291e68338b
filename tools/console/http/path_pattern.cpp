#include "tools/console/http/path_pattern.hpp"

#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::console {

std::optional<std::vector<std::string>> match_pattern(std::string_view pattern, std::string_view path) {
  if (std::ranges::count(path, '/') != std::ranges::count(pattern, '/')) return std::nullopt;
  const auto wanted = split_at(pattern, '/');
  const auto given = split_at(path, '/');
  std::vector<std::string> names;
  for (size_t i = 0; i < given.size(); ++i) {
    if (wanted[i].starts_with('{') && !given[i].empty())
      names.push_back(percent_decode(given[i]).value_or(""));
    else if (wanted[i] != given[i])
      return std::nullopt;
  }
  return names;
}

} // namespace pessoa::console

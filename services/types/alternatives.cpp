#include "services/types/alternatives.hpp"

#include <algorithm>
#include <map>

namespace pessoa::types {

record_description merge_alternatives(const std::vector<record_description>& alternatives) {
  struct occurrences {
    size_t position = 0, count = 0, open_count = 0;
  };
  record_description out;
  std::map<std::string_view, occurrences> seen;
  for (const auto& each : alternatives)
    for (const auto& column : each.columns) {
      const auto [at, is_new] = seen.try_emplace(column.name, occurrences{out.columns.size()});
      ++at->second.count;
      at->second.open_count += each.is_open ? 1 : 0;
      auto& merged = is_new ? out.columns.emplace_back(column) : out.columns[at->second.position];
      if (merged.type != column.type) merged.type = {};
      if (merged.default_json != column.default_json) merged.default_json.reset();
      merged.is_nullable = merged.is_nullable || column.is_nullable;
    }
  const auto open_count =
      static_cast<size_t>(std::ranges::count(alternatives, true, &record_description::is_open));
  out.is_open = open_count > 0;
  for (const auto& [name, where] : seen) {
    if (where.count == alternatives.size()) continue;
    auto& merged = out.columns[where.position];
    // A record without the member need not be an older one, so no default applies.
    merged.is_nullable = true;
    merged.default_json.reset();
    if (where.open_count < open_count) merged.type = {};
  }
  return out;
}

} // namespace pessoa::types

#include "services/lake/merge_plan.hpp"

#include <map>
#include <optional>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr int64_t merge_fan_in = 8, size_classes = 5;

// None for a file that is large enough. Eight files of one class make one of the next.
std::optional<int64_t> size_class(int64_t bytes, int64_t bytes_max) {
  if (bytes >= bytes_max / 4 * 3) return std::nullopt;
  int64_t found = 0;
  for (auto limit = bytes_max / merge_fan_in; bytes < limit && found + 1 < size_classes;
       limit /= merge_fan_in)
    ++found;
  return found;
}

} // namespace

std::vector<std::vector<std::string>> plan_merges(const std::vector<merge_candidate>& files,
                                                  const merge_rules& rules) {
  std::map<std::pair<partition_value, std::optional<int64_t>>, std::vector<const merge_candidate*>> classes;
  for (const auto& each : files)
    classes[{each.file->partition, size_class(each.file->bytes, rules.file_bytes_max)}].push_back(&each);
  std::vector<std::vector<std::string>> groups;
  for (const auto& [kind, members] : classes) {
    const bool is_merged = rules.merges_small_files && kind.second && std::ssize(members) >= merge_fan_in;
    if (is_merged) groups.emplace_back();
    for (const auto* each : members) {
      const bool is_stale =
          each->dead_rows > 0 && (!rules.tolerates_dead_rows || 4 * each->dead_rows >= each->file->rows);
      if (!is_merged && is_stale) groups.emplace_back();
      if (is_merged || is_stale) groups.back().push_back(each->file->path);
    }
  }
  return groups;
}

} // namespace pessoa::lake

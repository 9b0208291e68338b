// The names of the operators of continuous queries. Each gives its name to topics, so it cannot change.
#pragma once

#include <array>
#include <string>

namespace pessoa::query {

inline constexpr const char *groups_name = "groups", *totals_name = "totals", *matches_name = "matches";
inline constexpr const char* rows_name = "rows"; // of a query over tables of release 0.5 or 0.6
inline constexpr std::array side_names{"left", "right"};

// The rights of a query follow from these two lists. Any operator may have a changelog.
inline constexpr std::array repartition_names{groups_name, side_names[0], side_names[1]};
inline constexpr std::array store_names{totals_name, rows_name, matches_name};

// The transactional id of the task that has the first partition of the groups.
inline std::string first_groups_task(const std::string& application) {
  return application + '.' + application + '.' + groups_name + ".repartition.0";
}

} // namespace pessoa::query

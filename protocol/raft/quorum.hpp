// Majorities of voters. While the voters change, both sets must agree (joint consensus: Raft, section 6).
#pragma once

#include "schema/records/metadata_records.hpp"

#include <algorithm>
#include <functional>
#include <vector>

namespace pessoa::protocol {

// A voter is a node with its directory: a node whose disk was replaced is another voter (failures C22). A voter without
// directory is of a log that is older than records about voters, and means the node whatever its directory.
[[nodiscard]] inline bool is_meant(const voter& said, const voter& who) {
  return said.node == who.node && (said.directory.is_nil() || said.directory == who.directory);
}
[[nodiscard]] inline bool contains(const std::vector<voter>& voters, const voter& who) {
  return std::any_of(voters.begin(), voters.end(), [&](const voter& said) { return is_meant(said, who); });
}
[[nodiscard]] inline bool is_voter(const voters_changed& in_force, const voter& who) {
  return contains(in_force.voters, who) || contains(in_force.leaving, who);
}

[[nodiscard]] inline bool is_majority(const std::vector<voter>& voters,
                                      const std::function<bool(const voter&)>& agrees) {
  auto count = std::count_if(voters.begin(), voters.end(), agrees);
  return static_cast<size_t>(count) * 2 > voters.size();
}
[[nodiscard]] inline bool is_majority(const voters_changed& in_force,
                                      const std::function<bool(const voter&)>& agrees) {
  return is_majority(in_force.voters, agrees)
         && (in_force.leaving.empty() || is_majority(in_force.leaving, agrees));
}

// The highest value that a majority has reached.
template <class T>
[[nodiscard]] T reached_by_majority(const std::vector<voter>& voters,
                                    const std::function<T(const voter&)>& value) {
  std::vector<T> all;
  all.reserve(voters.size());
  for (auto& who : voters)
    all.push_back(value(who));
  std::sort(all.begin(), all.end(), std::greater<>{});
  return all.at(all.size() / 2);
}
template <class T>
[[nodiscard]] T reached_by_majority(const voters_changed& in_force,
                                    const std::function<T(const voter&)>& value) {
  auto reached = reached_by_majority(in_force.voters, value);
  return in_force.leaving.empty() ? reached : std::min(reached, reached_by_majority(in_force.leaving, value));
}

} // namespace pessoa::protocol

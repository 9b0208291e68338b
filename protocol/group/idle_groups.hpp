// A coordinator's in-memory summary of the groups that are only in its table: enough to tell when some of them need a
// clean-up, so that the table is not searched at every upkeep. Nothing here grows with the number of groups, except the
// names that wait for their clean-up.
//
// A new coordinator knows nothing about them until its first survey (stored_groups.hpp).
#pragma once

#include "protocol/group/consumer_group.hpp"
#include "protocol/group/stored_groups.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

class idle_groups {
public:
  // A group with records has left the memory, or has come back.
  void add(const consumer_group& group, const group_settings& settings);
  void remove() { count_ -= count_ > 0 ? 1 : 0; }

  // Whether a group may have offsets that expired at `cutoff` or lie in `deleted` topics.
  [[nodiscard]] bool needs_survey(timestamp cutoff, const std::set<topic_id>& deleted) const;
  // Replaces all that is known. The table's version of the groups `in_memory` does not count.
  void on_survey(const stored_groups& found, const std::map<std::string, consumer_group>& in_memory,
                 timestamp cutoff, const group_settings& settings);
  // The next groups that the survey has found to need a clean-up.
  std::vector<std::string> take_due(size_t count_max);

  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] const std::set<topic_id>& topics() const { return topics_; } // of their offsets; maybe more

private:
  void note_retention(std::optional<timestamp> since);

  bool surveyed_ = false;
  size_t count_ = 0;
  std::optional<timestamp> retained_since_; // the earliest time from which some retention counts
  std::set<topic_id> topics_;
  std::vector<std::string> due_;
};

} // namespace pessoa::protocol

// The planners of all kinds share the two states, the plan so far, and the rules of ownership.
#pragma once

#include "schema/topic_config.hpp"
#include "tools/cli/apply/plan.hpp"

namespace pessoa::cli::apply {

struct planner {
  const wanted_state& wanted;
  const cluster_state& found;
  const bool prunes;
  plan out = {};
  std::vector<change> removals = {}; // they follow all other changes
  std::set<std::string> pruned_topics = {};

  void refuse(line_number line, std::string why) { out.mistakes.push_back({line, std::move(why)}); }
  void note(std::string text) { out.notes.push_back(std::move(text)); }

  // Brings the ownership of one kind up to date, and returns the names to prune.
  std::set<std::string> settle(const std::string& kind, const std::set<std::string>& listed,
                               const identity_map& existing);
  // The settings of a topic after the plan; none if it does not exist then. Requires: plan_topics() has run.
  [[nodiscard]] std::optional<topic_config> future_config(const std::string& topic) const;
};

template <class Value>
std::set<std::string> names_in(const std::map<std::string, Value>& all) {
  std::set<std::string> out;
  for (const auto& entry : all)
    out.insert(entry.first);
  return out;
}

// Empty if it is not set.
inline std::string value_in(const setting_map& config, const std::string& key) {
  const auto found = config.find(key);
  return found == config.end() ? "" : found->second;
}

void plan_topics(planner& p);
void plan_schemas(planner& p);
void plan_queues(planner& p);
void plan_access(planner& p);

} // namespace pessoa::cli::apply

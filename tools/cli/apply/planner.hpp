// The planners of all kinds share the two states, the plan so far, and the rules of ownership.
#pragma once

#include "schema/records/queue_progress.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/apply/plan.hpp"

#include <array>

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
  // `why` follows the name of the thing.
  void leave(const resource& what, const std::string& why) {
    out.leftovers.insert(what);
    note(what.text() + ' ' + why);
  }

  // By its name, or by the path that it was known by before it got one.
  [[nodiscard]] bool is_this_file(const std::string& file) const {
    return file == wanted.owner || file == wanted.path;
  }
  [[nodiscard]] std::vector<std::string> other_files_listing(const resource& what) const;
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
// Requires: plan_access() has run.
void plan_letter_choices(planner& p);

// -- parts of plan_queues() and plan_letter_choices() ---
// To set one is to become the chooser of the queue's dead letters.
inline const std::array<std::string, 2> letter_settings{dead_letter_topic_setting, dead_letter_copy_setting};
bool changes_letters(const client::queue_description& present, const wanted_queue& queue);
// Adds the setting if the file has another value.
void plan_queue_setting(const client::queue_description& present, const wanted_queue& queue,
                        const std::string& key, queue_update& update, std::vector<std::string>& details);

// -- parts of plan_access() ---
std::string user_of(const access_rule& rule);
// Before the rules are settled.
void plan_revocations(planner& p);
// Those that were taken out of the file, and that no run prunes.
void name_former_users(planner& p);

} // namespace pessoa::cli::apply

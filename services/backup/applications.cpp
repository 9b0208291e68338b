#include "services/backup/applications.hpp"

#include <algorithm>
#include <set>

namespace pessoa::backup {

namespace {

// A connector's group has the name of its position topic, and a stream application's group that of the application.
constexpr std::string_view position_prefix = "connect.", topology_suffix = ".topology";

bool has_internal_topics(const std::map<std::string, saved_topic>& topics, const std::string& application) {
  const auto prefix = application + ".";
  for (auto at = topics.lower_bound(prefix); at != topics.end() && at->first.starts_with(prefix); ++at) {
    if (at->first.ends_with("._reports.changelog")) continue; // no state
    if (at->first.ends_with(".changelog") || at->first.ends_with(".repartition")) return true;
  }
  return false;
}

} // namespace

bool is_position_topic(const std::string& name) {
  return name.starts_with(position_prefix) && name.find('.', position_prefix.size()) == std::string::npos;
}

std::optional<std::string> application_of_topology(const std::string& topic) {
  if (!topic.ends_with(topology_suffix)) return std::nullopt;
  return topic.substr(0, topic.size() - topology_suffix.size());
}

std::vector<std::string> application_notes(const std::map<std::string, saved_topic>& topics,
                                           const std::vector<client::group_info>& groups) {
  auto is_running = [&](const std::string& id) {
    return std::ranges::any_of(
        groups, [&](const client::group_info& group) { return group.id == id && group.state != "Empty"; });
  };
  std::vector<std::string> out;
  for (const auto& [name, topic] : topics) {
    if (is_position_topic(name) && is_running(name))
      out.push_back("connector " + name.substr(position_prefix.size())
                    + " was running: its saved positions are older than the saved records, so it can repeat "
                      "records after a restore");
    const auto described = application_of_topology(name);
    if (!described) continue;
    const auto& application = *described;
    if (is_running(application))
      out.push_back("stream application " + application
                    + " was running: its saved offsets are older than its saved output, so it can repeat "
                      "results after a restore");
    if (has_internal_topics(topics, application))
      out.push_back("stream application " + application
                    + " does not start after a restore until 'pessoa streams reset' discards its state, "
                      "because its internal topics get new ids");
  }
  return out;
}

std::vector<std::string> missing_state_notes(const manifest& backup,
                                             const std::vector<const saved_topic*>& restored,
                                             const std::vector<client::topic_info>& present) {
  std::set<std::string> groups;
  for (const auto* topic : restored)
    for (const auto& [id, offsets] : topic->groups)
      groups.insert(id);
  std::vector<std::string> out;
  for (const auto& id : groups)
    if (has_internal_topics(backup.topics, id)
        && std::ranges::count(present, id + std::string{topology_suffix}, &client::topic_info::name) == 0)
      out.push_back("stream application " + id + " gets its offsets without its state: also restore --topic '"
                    + id + ".*'");
  return out;
}

} // namespace pessoa::backup

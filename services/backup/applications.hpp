// The connectors and stream applications in a backup, which are recognised by the names of their topics and groups.
#pragma once

#include "pessoa/admin.hpp"
#include "services/backup/manifest.hpp"

namespace pessoa::backup {

// Whether a connector may keep there how far it has read.
[[nodiscard]] bool is_position_topic(const std::string& name);

// The stream application that may keep its description there.
[[nodiscard]] std::optional<std::string> application_of_topology(const std::string& topic);

// The effects of a restore of these topics on each connector and stream application. One counts as running if its group has
// members in one of the entries of `groups`.
std::vector<std::string> application_notes(const std::map<std::string, saved_topic>& topics,
                                           const std::vector<client::group_info>& groups);

// A note for each stream application whose offsets come back with `restored`, and whose own topics are not `present`.
std::vector<std::string> missing_state_notes(const manifest& backup,
                                             const std::vector<const saved_topic*>& restored,
                                             const std::vector<client::topic_info>& present);

} // namespace pessoa::backup

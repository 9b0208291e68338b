// The entries of queues in a manifest. docs/internals/formats/backup.md.
#pragma once

#include "services/backup/checked_json.hpp"
#include "services/backup/manifest.hpp"

namespace pessoa::backup {

program::json queue_settings_to_json(const std::map<std::string, share_settings>& queues);
program::json queue_progress_to_json(const saved_topic& topic);

// Both throw json::exception for a missing field or a wrong type. Error: corrupt_data.
result<std::map<std::string, share_settings>> queue_settings_from_json(const program::json& in);
// Requires: `topic` has its partitions.
result<void> add_queue_progress_from_json(const program::json& in,
                                          const std::map<std::string, share_settings>& queues,
                                          saved_topic& topic);

} // namespace pessoa::backup

// Gives a consumer group its saved offsets.
#pragma once

#include "client/backup_access.hpp"

namespace pessoa::backup {

// Error also: topic_restoring, with a remedy, if the group has members.
client::result<void> restore_group(const client::backup_access& to, const std::string& group,
                                   const std::vector<client::group_offset>& offsets);

} // namespace pessoa::backup

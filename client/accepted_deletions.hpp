// Lets the sink or stream application behind a group go on although it has missed deletions. Not installed.
#pragma once

#include "pessoa/client.hpp"

#include <string>
#include <vector>

namespace pessoa::client {

// The offsets and their epochs stay, and a partition without an offset is left out. Errors: those of admin::seek_group().
result<void> accept_missed_deletions(const cluster& on, const std::string& group,
                                     const std::vector<topic_partition>& partitions);

} // namespace pessoa::client

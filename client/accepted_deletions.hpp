// Lets the sink or stream application behind a group go on although it has missed deletions. Not installed.
#pragma once

#include "pessoa/client.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

// Of a committed offset. Any other metadata belongs to a Kafka client.
inline bool has_worker_mark(std::string_view metadata) {
  return metadata.substr(0, metadata.find(' ')) == "pessoa";
}

// The offsets and their epochs stay, and those without a worker's mark are left out. Errors: those of admin::seek_group().
result<void> accept_missed_deletions(const cluster& on, const std::string& group,
                                     const std::vector<topic_partition>& partitions);

} // namespace pessoa::client

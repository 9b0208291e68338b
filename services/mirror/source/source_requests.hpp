// The calls of source_cluster that need more than one request.
#pragma once

#include "services/mirror/source/source_brokers.hpp"

namespace pessoa::mirror {

// source_logs.cpp
client::result<std::vector<source_fetched>> fetch_from_source(source_brokers& brokers,
                                                              const source_fetch& wanted);
std::vector<client::result<int64_t>>
list_source_offsets(source_brokers& brokers, const std::vector<source_place>& places, source_bound bound);

// source_groups.cpp
client::result<std::vector<source_group>> list_source_groups(source_brokers& brokers);
std::vector<client::result<source_group_offsets>>
fetch_source_commits(source_brokers& brokers, const std::vector<std::string>& groups, bool require_stable);

} // namespace pessoa::mirror

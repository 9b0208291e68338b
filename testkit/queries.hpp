// A test's questions to its cluster, through the client's public calls.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/consumer.hpp"

namespace pessoa::testkit {

// `left_out`: the offsets that open transactions hold back.
client::result<std::vector<client::record>> read_committed(const client::cluster& cluster,
                                                           const std::string& topic,
                                                           std::vector<client::omission>& left_out);

// Over all partitions of the topics that the group's members read, or that it has offsets for. Error also: not_found, if there
// is no such topic yet.
client::result<int64_t> lag_of_group(const client::admin& admin, const std::string& group);

} // namespace pessoa::testkit

// The partitions that a user has named.
#pragma once

#include "pessoa/consumer.hpp"
#include "schema/base/result.hpp"

namespace pessoa::reports {

std::vector<client::topic_partition> partitions_of(const std::vector<client::topic_info>& topics);
// These partitions of each topic; all of them if `indexes` is empty. Error: unknown_partition.
client::result<std::vector<client::topic_partition>>
select_partitions(const std::vector<client::topic_info>& topics, const std::vector<int64_t>& indexes);

} // namespace pessoa::reports

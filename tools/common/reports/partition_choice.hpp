// The partitions and offsets that a user has named.
#pragma once

#include "pessoa/consumer.hpp"
#include "tools/common/formats/offset_expression.hpp"

namespace pessoa::cli {

// The offset that a place means in this partition now.
client::result<int64_t> offset_of(const client::consumer& reader, const place& where,
                                  const client::topic_partition& at, const log_bounds& log);

std::vector<client::topic_partition> partitions_of(const std::vector<client::topic_info>& topics);
// These partitions of each topic; all of them if `indexes` is empty. Error: unknown_partition.
client::result<std::vector<client::topic_partition>>
select_partitions(const std::vector<client::topic_info>& topics, const std::vector<int64_t>& indexes);

} // namespace pessoa::cli

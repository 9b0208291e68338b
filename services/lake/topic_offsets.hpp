// A table's offsets across topics that are restored or replaced. Topics are as sinks know them. Pure.
#pragma once

#include "services/lake/table_metadata.hpp"

#include <optional>

namespace pessoa::lake {

// The stored offset of a partition, also under the id of a topic that it was restored from. Error: blocked, if the table has
// records that the restore lacks.
result<std::optional<int64_t>> find_offset(const table_offsets& offsets,
                                           const connect::sink_partition& partition);

// The same, or else the offset at which the table has to begin in that partition.
result<int64_t> find_next_offset(const table_offsets& offsets, const table_offsets& starts,
                                 const connect::sink_partition& partition);

// Error: blocked, if the table has records of a partition that the restored topic lacks.
result<void> check_missing_partitions(const table_offsets& offsets, const client::topic_info& topic);

// Moves the partition's offset past the batch, and marks the ids of other topics as former ones.
void advance_offset(table_offsets& offsets, const connect::sink_batch& batch);

// Whether the table has had records of another topic with this name.
[[nodiscard]] bool has_former_topic(const table_offsets& offsets, const client::topic_info& topic);
// The id of such a topic, while the table has had no record of the present one. Else empty.
[[nodiscard]] std::string find_foreign_id(const table_offsets& offsets, const client::topic_info& topic);

} // namespace pessoa::lake

// Finds the values of a table that its compaction cannot reach, by reading records. Not installed.
// A check that fails is a remaining copy too.
#pragma once

#include "pessoa/admin.hpp"

#include <optional>
#include <vector>

namespace pessoa::client {

// A key in two partitions, whose value no record of the other replaces. Its kind is "partition".
std::optional<remaining_copy> find_split_key(const cluster& on, const topic_info& table,
                                             const std::vector<topic_info>& all);
// The dead letters with copies of the table's records, also of deleted queues. Their kind is "queue".
std::vector<remaining_copy> find_letter_copies(const cluster& on, const std::string& table,
                                               const std::vector<topic_info>& all);

} // namespace pessoa::client

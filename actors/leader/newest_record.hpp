// The record with the largest time, for Kafka's ListOffsets with timestamp -3.
#pragma once

#include "persistence/log/partition_log.hpp"

namespace pessoa::actors {

// The first of those below `limit` that have the largest time; nullopt: no record has one. Blocking. Errors: those of
// offset_for_time().
result<std::optional<persistence::partition_log::time_position>>
newest_record(const persistence::partition_log& log, offset limit);

} // namespace pessoa::actors

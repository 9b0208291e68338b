// The first state of a log whose partition was restored from the bucket.
#pragma once

#include "persistence/log/partition_log.hpp"
#include "schema/records/metadata_records.hpp"

namespace pessoa::actors {

// Moves a new log up to its origin; any other log stays as it is. Blocking. Errors: those of the log.
result<void> begin_at_origin(persistence::partition_log& log, const partition_origin& origin);

} // namespace pessoa::actors

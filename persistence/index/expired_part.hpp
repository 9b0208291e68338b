// The records at the start of a log that are beyond the retention. docs/internals/protocols/index.md#expiry
#pragma once

#include "persistence/log/partition_log.hpp"

namespace pessoa::persistence {

struct expired_part {
  offset end{0};
  offset first_young{0}; // the records from `end` up to it have times in the future
};

// Of the records in [start, limit). They are young from `cutoff` to `now`. Blocking. Errors: corrupt_data, storage_failed.
result<expired_part> find_expired_part(const partition_log& log, offset start, offset limit, timestamp cutoff,
                                       timestamp now);

} // namespace pessoa::persistence

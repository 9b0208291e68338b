// Verifies all frames of a log in steps, through descriptors of its own, so that an idle log stays closed.
#pragma once

#include "persistence/log/shared_log.hpp"

namespace pessoa::persistence {

// See partition_log::verify().
result<void> verify_log(const shared_log& log, verify_cursor& cursor, uint64_t bytes_max,
                        const batch_visitor& visit);

} // namespace pessoa::persistence

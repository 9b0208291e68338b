// The answer to a status_query, with the times of unread records if it asks for them.
#pragma once

#include "actors/log_loan.hpp"
#include "schema/seams/thread_pool.hpp"

namespace pessoa::actors {

// In place of a time: only markers and aborted records follow that offset.
inline constexpr timestamp no_record_follows{INT64_MAX};

// Reads the times on the pool. `log` is null when it is in other hands: then there are none.
void answer_status(const ptr<status_query>& query, partition_status status, log_loan log, thread_pool& reads);

} // namespace pessoa::actors

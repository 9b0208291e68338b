// Answers the queries for a time, and for the largest time, from the log and from what the archiver has found.
#pragma once

#include "actors/client_requests.hpp"

namespace pessoa::actors {

struct time_search_outcome {
  bool needs_bucket = false; // the archiver has to search first
  std::optional<persistence::partition_log::time_position> found = {};
};

// Below `limit`. Blocking. Errors: those of partition_log::offset_for_time().
result<time_search_outcome> search_by_time(const persistence::partition_log& log, const offset_query& query,
                                           offset limit);

} // namespace pessoa::actors

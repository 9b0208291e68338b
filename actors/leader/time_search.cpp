#include "actors/leader/time_search.hpp"

#include "actors/leader/newest_record.hpp"

namespace pessoa::actors {

result<time_search_outcome> search_by_time(const persistence::partition_log& log, const offset_query& query,
                                           offset limit) {
  const auto may_be_evicted = [&](timestamp time) {
    return log.local_start() > std::max(log.log_start(), query.searched_end) && time <= log.evicted_time();
  };
  const bool newest = query.at == offset_query::place::newest;
  const auto uploaded =
      query.found_in_bucket && query.found_in_bucket->at < limit ? query.found_in_bucket : std::nullopt;
  if (!newest && uploaded) return time_search_outcome{false, uploaded};
  if (!newest && may_be_evicted(query.time)) return time_search_outcome{true};

  PESSOA_TRY(auto found, newest ? newest_record(log, limit) : log.offset_for_time(query.time, limit));
  if (uploaded && (!found || found->time <= uploaded->time)) found = uploaded;
  // Also because records may have been evicted during the search.
  const auto time = !newest ? query.time : found ? found->time : timestamp{0};
  return time_search_outcome{may_be_evicted(time), found};
}

} // namespace pessoa::actors

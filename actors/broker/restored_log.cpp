#include "actors/broker/restored_log.hpp"

namespace pessoa::actors {

result<void> begin_at_origin(persistence::partition_log& log, const partition_origin& origin) {
  // A crash in begin_evicted() may leave the origin's start. Any other log has a history, which an unclean election may choose.
  const auto end = log.log_end();
  const bool is_new = log.log_start() == end && (end == offset{0} || end == origin.start);
  if (log.failed() || !is_new || end >= origin.end) return {};
  if (origin.start == origin.end) return log.begin_anew(origin.end);
  // The epochs before the last are unknown. They end as late as possible, so that no consumer sees a truncation.
  std::vector<persistence::epoch_start> lineage{{origin.last_epoch, origin.start}};
  if (origin.last_epoch > leader_epoch{0} && origin.start < origin.end - 1)
    lineage = {{leader_epoch{0}, origin.start}, {origin.last_epoch, origin.end - 1}};
  return log.begin_evicted(origin.end, {}, {origin.start, origin.max_time, std::move(lineage)});
}

} // namespace pessoa::actors

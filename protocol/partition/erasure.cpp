#include "protocol/partition/erasure.hpp"

#include <algorithm>
#include <cstdlib>

namespace pessoa::protocol {

namespace {

// Records that were deleted after the request count as compacted, although their segment may still have them.
bool is_swept(const compaction_target& target, const log_reach& log) {
  return log.swept_end >= std::max(target.start, std::min(log.local_start, target.end));
}

} // namespace

bool has_waited_a_step(timestamp since, const topic_config& config, timestamp now) {
  return since != no_timestamp && std::abs(now - since) >= config.erasure_step_ms();
}

bool is_overdue(timestamp written, const topic_config& config, timestamp now) {
  // The segment of a record stays open for a step, and only then begins to wait for min.compaction.lag.ms.
  return written != no_timestamp && now - written > config.erasure_ms()
         && (now - written - config.min_compaction_lag_ms) / 2 > config.erasure_step_ms();
}

timestamp compactable_time(const topic_config& config, timestamp now) {
  return config.min_compaction_lag_ms > 0 ? now - config.min_compaction_lag_ms : timestamp{INT64_MAX};
}

offset needed_end(const compaction_target& target, const log_reach& log) {
  // Deleted records share a segment with the first one that is not.
  return is_swept(target, log) ? target.end : std::max(target.end, log.local_start + 1);
}

request_step next_step(const compaction_target& target, const log_reach& log) {
  if (log.compacted_end >= target.end && is_swept(target, log)) return request_step::done;
  const auto end = needed_end(target, log);
  if (log.log_end < end || log.local_start < target.start) return request_step::catch_up;
  if (log.closed_end < end) return request_step::close_segment;
  if (log.stable_end < end) return request_step::await_commit;
  return log.aged_end < end ? request_step::await_age : request_step::compact;
}

} // namespace pessoa::protocol

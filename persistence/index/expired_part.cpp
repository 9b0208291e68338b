#include "persistence/index/expired_part.hpp"

namespace pessoa::persistence {

// Records expire in the order of the log, so a clock that was behind at one append removes no earlier record before its time.
// But times in the future say nothing: those records are older than an expired one that follows them.
result<expired_part> find_expired_part(const partition_log& log, offset start, offset limit, timestamp cutoff,
                                       timestamp now) {
  PESSOA_TRY(auto end, log.first_appended_within({cutoff}, start, limit));
  PESSOA_TRY(const auto young, log.first_appended_within({cutoff, now}, end, limit));
  while (end < young) {
    PESSOA_TRY(const auto old, log.first_appended_within({no_timestamp, cutoff - 1}, end, young));
    if (old == young) break;
    PESSOA_TRY(end, log.first_appended_within({cutoff}, old, young));
  }
  return expired_part{end, young};
}

} // namespace pessoa::persistence

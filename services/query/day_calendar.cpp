#include "services/query/day_calendar.hpp"

#include "services/sql/text/local_days.hpp"

namespace pessoa::cli {

streams::detail::day_calendar calendar_of(const sql::time_zone& zone) {
  return {zone.name(), [zone](int64_t day) { return sql::start_of_day(zone, day); },
          [zone](int64_t time) { return sql::day_of(zone, time); }};
}

} // namespace pessoa::cli

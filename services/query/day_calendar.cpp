#include "services/query/day_calendar.hpp"

#include "services/types/local_days.hpp"

namespace pessoa::query {

streams::detail::day_calendar calendar_of(const types::time_zone& zone) {
  return {zone.name(), [zone](int64_t day) { return types::start_of_day(zone, day); },
          [zone](int64_t time) { return types::day_of(zone, time); }};
}

} // namespace pessoa::query

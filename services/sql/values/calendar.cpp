#include "services/sql/values/calendar.hpp"

#include "services/types/time_text.hpp"

namespace pessoa::sql {

calendar_day::calendar_day(int64_t days)
    : cycles(types::floor_div(days, cycle_days)),
      date(std::chrono::sys_days{std::chrono::days{days - cycles * cycle_days}}) {}

int64_t add_months(int64_t days, int64_t months) {
  constexpr int64_t cycle_months = 12 * cycle_years;
  const calendar_day from{days};
  const auto moved = from.date + std::chrono::months{months % cycle_months};
  return from.days_of(moved.ok() ? std::chrono::sys_days{moved}
                                 : std::chrono::sys_days{moved.year() / moved.month() / std::chrono::last})
         + months / cycle_months * cycle_days;
}

} // namespace pessoa::sql

// A line of cron, and its times in a zone. No clock.
#pragma once

#include "services/types/time_zone.hpp"

#include <bitset>
#include <vector>

namespace pessoa::jobs {

class cron_line {
public:
  // Five fields, six with seconds in front, or a word such as @daily. Error: invalid_argument, also if no day fits.
  static result<cron_line> parse(std::string_view text);

  // The next times after `after`, in order and without a gap: at least one, and at most those of three days. All are
  // microseconds since 1970.
  //
  // A time that the clocks skip comes as much later as they have jumped, and one that they repeat comes the first time. A line
  // for all hours goes by the real time instead.
  [[nodiscard]] std::vector<int64_t> times_after(int64_t after, const types::time_zone& zone) const;

  // The same for all spellings of a line.
  [[nodiscard]] std::string canonical_text() const;

private:
  using field = std::bitset<64>;

  [[nodiscard]] bool has_day(int64_t day) const;
  void add_times_of_day(int64_t day, const types::time_zone& zone, std::vector<int64_t>& to) const;

  field seconds_, minutes_, hours_, days_, months_, weekdays_;
  bool takes_either_day_ = false; // as in Vixie's cron, if neither the day nor the weekday begins with *
};

} // namespace pessoa::jobs

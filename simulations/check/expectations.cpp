#include "simulations/check/expectations.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::sim {

void check_expectations(world& in, const expectations& wanted, const history& past, world_time load_began) {
  auto fail = [&in](const auto&... parts) { in.fail(expectations_check, joined(parts...)); };
  if (auto& pause = past.longest_pause(); wanted.write_pause_max && pause.length > *wanted.write_pause_max)
    fail(pause.partition, " took no writes for ", format_span(pause.length), ", from ",
         format_span(pause.end - pause.length - load_began), " on; write_pause_max is ",
         format_span(*wanted.write_pause_max));
  if (wanted.acknowledged_min && past.acknowledged_count() < *wanted.acknowledged_min)
    fail(past.acknowledged_count(), " records were acknowledged; acknowledged_min is ",
         *wanted.acknowledged_min);
  if (auto failed = past.error_count(); wanted.failed_max && failed > *wanted.failed_max)
    fail(failed, " records were answered with an error; failed_max is ", *wanted.failed_max);
  if (wanted.doubled_max && past.doubled_count() > *wanted.doubled_max)
    fail(past.doubled_count(), " records were stored again; doubled_max is ", *wanted.doubled_max);
}

} // namespace pessoa::sim

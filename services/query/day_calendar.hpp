// The days of a time zone, for the windows of a stream application.
#pragma once

#include "pessoa/streams/topology.hpp"
#include "services/types/time_zone.hpp"

namespace pessoa::query {

streams::detail::day_calendar calendar_of(const types::time_zone& zone);

} // namespace pessoa::query

// The days of a time zone, for the windows of a stream application.
#pragma once

#include "pessoa/streams/topology.hpp"
#include "services/sql/text/time_zone.hpp"

namespace pessoa::cli {

streams::detail::day_calendar calendar_of(const sql::time_zone& zone);

} // namespace pessoa::cli

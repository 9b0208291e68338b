// A stored view, as a source of the connectors' runtime: that fences former tasks, and writes the results and their cuts.
#pragma once

#include "services/view/stored_view.hpp"
#include "services/view/view_driver.hpp"

namespace pessoa::view {

// The gauges of its task, which have the meanings of streams::metrics.
inline constexpr const char *lag_gauge = "lag", *records_read_gauge = "records_read",
                            *missing_rows_gauge = "missing_rows", *missing_results_gauge = "missing_results",
                            *withdrawn_gauge = "withdrawn_results";

// For one worker, whose tasks and standby share the driver's cache.
connect::definition define_view(const stored_view& view, const std::shared_ptr<view_driver>& driver);

} // namespace pessoa::view

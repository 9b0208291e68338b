// Makes a view a stream application to those who watch it: it has a topology's record, and its workers leave reports.
#pragma once

#include "services/connect/runtime/worker_reports.hpp"
#include "services/view/stored_view.hpp"
#include "services/view/view_driver.hpp"

#include <memory>

namespace pessoa::view {

// `worker` outlives it.
std::unique_ptr<connect::worker_reports> make_view_reports(const stored_view& view,
                                                           const std::shared_ptr<view_driver>& driver,
                                                           connect::context& worker);

} // namespace pessoa::view

// A stored view, as a source of the connectors' runtime: that fences former tasks, and writes the results and their cuts.
#pragma once

#include "services/connect/runtime/definition.hpp"
#include "services/view/view_driver.hpp"

namespace pessoa::view {

struct stored_view {
  std::string name;
  client::new_topic output; // as it is created if it is missing
  std::string statement;    // with the flags that decide its results
  connect::bad_record_policy on_bad_row = connect::bad_record_policy::stop;
  bool describes_results = true;
};

// For one worker, whose tasks and standby share the driver's cache.
connect::definition define_view(const stored_view& view, const std::shared_ptr<view_driver>& driver);

} // namespace pessoa::view

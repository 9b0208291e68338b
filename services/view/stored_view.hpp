// A view that writes its results to a topic.
#pragma once

#include "services/connect/runtime/definition.hpp"

#include <string>
#include <vector>

namespace pessoa::view {

struct stored_view {
  std::string name;
  std::vector<std::string> inputs; // distinct, in the order of the statement
  client::new_topic output;        // as it is created if it is missing
  std::string statement;
  std::string
      recorded_statement; // see query::record_of_statement(); it covers the flags that decide the results
  connect::bad_record_policy on_bad_row = connect::bad_record_policy::stop;
  bool describes_results = true;
};

} // namespace pessoa::view

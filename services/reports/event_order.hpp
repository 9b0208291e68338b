// Merges the events of several nodes into one sequence.
#pragma once

#include <pessoa/admin.hpp>

#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace pessoa::reports {

class event_order {
public:
  // Clocks of nodes differ, so the metadata index comes first: no event is put before a metadata record that its node
  // had applied. Time decides the rest. A record that several nodes report is returned once, also across calls.
  std::vector<client::node_event> merge(std::vector<client::node_event> events);

private:
  std::set<std::tuple<int64_t, std::string, int32_t>> returned_; // index, kind, node
};

} // namespace pessoa::reports

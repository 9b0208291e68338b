// The setting `select` of a running connector: which statement each topic has, and whether the topic is a table.
#pragma once

#include "services/connect/runtime/record_selection.hpp"
#include "services/types/time_zone.hpp"

namespace pessoa::connect {

struct selection_rules {
  std::string connector;
  std::map<std::string, std::string> texts = {}; // by the topic of FROM; the empty name stands for all topics
  types::time_zone zone = {};
  bool identifies_by_key = false; // the destination keeps one row for each key, whatever the topic's policy
  bool updates_rows = false;      // a record replaces a row there, unless the destination only appends
};

// Requires: the texts compile.
std::shared_ptr<record_selection> make_connector_selection(selection_rules rules, client::cluster cluster,
                                                           std::shared_ptr<record_conversion> conversion);

std::string remedy_for_unselected(const std::string& topic);

} // namespace pessoa::connect

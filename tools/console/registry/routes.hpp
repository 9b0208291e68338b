// The routes of Confluent's API. Each file adds its own; docs/reference/registry.md lists them.
#pragma once

#include "tools/console/registry/answers.hpp"

namespace pessoa::console::rest {

// One request that has found its route.
struct call {
  const request& http;
  std::vector<std::string> names; // the values of the path's {placeholders}, decoded
  registry::store& store;         // with the caller's rights
  bool is_read_only = false;      // the registry
};

using reply = outcome<std::string>; // the body

struct route {
  std::string_view method, path; // "GET", "subjects/{subject}/versions"
  reply (*handle)(const call&);
};
using route_table = std::vector<route>;

refusal read_only_refusal();

void add_schema_routes(route_table& routes);
void add_setting_routes(route_table& routes);
void add_subject_routes(route_table& routes);

} // namespace pessoa::console::rest

// The routes below /api/v1. Each file adds its own; tools/console/openapi.json describes them all.
#pragma once

#include "services/registry/record_codec.hpp"
#include "tools/console/api/arguments.hpp"
#include "tools/console/api/sessions.hpp"
#include "tools/console/http/guards.hpp"

namespace pessoa::console {

struct console_settings {
  bool read_only = false;
  served_names names;
  std::shared_ptr<registry::schema_source> other_registry =
      {}; // replaces the store for decoding and encoding
};

// One request that has found its route.
struct call {
  const request& http;
  std::vector<std::string> names;  // the values of the path's {placeholders}, decoded
  std::shared_ptr<session> caller; // null in a route that needs no session
  std::shared_ptr<registry::schema_source> other_registry = {};

  [[nodiscard]] const std::string& name() const { return names.front(); }
  [[nodiscard]] client::admin admin() const { return client::admin{caller->cluster}; }
  [[nodiscard]] std::shared_ptr<registry::schema_source> schema_source() const {
    return other_registry
               ? registry::make_checked_source(other_registry, caller->schemas, remedy_wording::console)
               : registry::make_store_source(caller->schemas, remedy_wording::console);
  }
};

using reply = client::result<response>;

struct route {
  std::string method, path; // "GET", "topics/{topic}"
  std::function<reply(const call&)> handle;
  name_list parameters = {};
  // Only the routes of the login do without. They change nothing in the cluster, so --read-only allows them.
  bool needs_session = true;
  bool only_reads = false; // although its method is not GET, so --read-only allows it
  name_list repeatable = {"partition"};
  bool evaluates_preconditions = false; // all others refuse If-Match and If-None-Match
};
using route_table = std::vector<route>;

inline response json_response(const program::json& body, int status = 200) {
  return {status, program::print(body) + '\n'};
}

class dev_commands;

void add_access_routes(route_table& routes);
void add_application_routes(route_table& routes);
void add_cluster_routes(route_table& routes);
void add_dev_routes(route_table& routes, const std::shared_ptr<dev_commands>& commands);
void add_group_routes(route_table& routes);
void add_key_routes(route_table& routes);
void add_mirror_route(route_table& routes);
void add_produce_route(route_table& routes);
void add_query_route(route_table& routes);
void add_queue_routes(route_table& routes);
void add_read_route(route_table& routes);
// `dev` is null unless the console has the routes of a development cluster.
void add_session_routes(route_table& routes, session_store& sessions, const console_settings& settings,
                        const std::shared_ptr<dev_commands>& dev);
void add_status_routes(route_table& routes);
void add_subject_routes(route_table& routes);
void add_topic_routes(route_table& routes);
void add_usage_routes(route_table& routes);

// 401 for denied, which here means that the login is missing or wrong.
response login_failure(const request& from, const client::error& why);

} // namespace pessoa::console

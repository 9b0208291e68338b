// GET status and status/metrics: the report of `pessoa status`.
#include "tools/console/api/routes.hpp"
#include "tools/status/status_formats.hpp"

#include <chrono>

namespace pessoa::console {

namespace {

client::result<status::status_report> gather_callers_status(const call& c) {
  PESSOA_TRY(const auto seconds, integer_parameter(c.http, "timeoutSeconds", 1, 30));
  const auto& settings = c.caller->cluster.settings();
  status::status_options options{std::chrono::seconds{seconds.value_or(5)}, {}};
  // On a secured cluster the commands need the login of the user's profile, which -b would leave out.
  if (c.caller->user.empty()) options.connection_flags = {"-b", settings.get("bootstrap.servers").value()};
  // A fresh list of a large cluster takes much time and memory.
  if (c.caller->stale_topics())
    if (const auto rows = c.caller->topics()) options.topics = as_topic_infos(**rows);
  auto pinned = settings;
  PESSOA_CHECK(pinned.set("cluster.id", c.caller->cluster.id()));
  return status::gather_status(pinned, options);
}

reply show_status_report(const call& c) {
  PESSOA_TRY(const auto report, gather_callers_status(c));
  return json_response(status::status_as_json(report));
}

reply show_status_metrics(const call& c) {
  PESSOA_TRY(const auto report, gather_callers_status(c));
  return response{200, status::status_as_metrics(report), "text/plain; version=0.0.4; charset=utf-8"};
}

} // namespace

void add_status_routes(route_table& routes) {
  routes.push_back({"GET", "status", show_status_report, {"timeoutSeconds"}});
  routes.push_back({"GET", "status/metrics", show_status_metrics, {"timeoutSeconds"}});
}

} // namespace pessoa::console

// GET mirrors: the report of `pessoa mirror status`.
#include "schema/topic_config.hpp"
#include "services/reports/mirror_status.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

reply describe_mirrors(const call& c) {
  std::vector<client::topic_info> topics;
  if (const auto name = text_parameter(c.http, "topic")) {
    PESSOA_CHECK(check_topic_name(*name));
    PESSOA_TRY(topics.emplace_back(), c.caller->cluster.topic(*name));
  } else {
    // From the session's list, because a fresh one of a large cluster is slow.
    PESSOA_TRY(const auto rows, c.caller->topics());
    topics = as_topic_infos(*rows);
  }
  PESSOA_TRY(const auto status, reports::read_mirror_status(c.caller->cluster, topics));
  return json_response(reports::mirror_status_as_json(status));
}

} // namespace

void add_mirror_route(route_table& routes) {
  routes.push_back({"GET", "mirrors", describe_mirrors, {"topic"}});
}

} // namespace pessoa::console

// GET mirrors: the report of `pessoa mirror status`.
#include "schema/topic_config.hpp"
#include "tools/common/reports/mirror_status.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::cli::web {

namespace {

// From the session's list, because a fresh one of a large cluster is slow. They lack settings and replicas.
client::result<std::vector<client::topic_info>> listed_mirrors(session& caller) {
  PESSOA_TRY(const auto rows, caller.topics());
  std::vector<client::topic_info> out;
  for (const auto& row : *rows) {
    if (!row.is_mirror) continue;
    auto& topic = out.emplace_back();
    topic.name = row.name;
    topic.id = row.id;
    topic.mirror = true;
    topic.restoring = row.is_restoring;
    for (size_t i = 0; i < row.partitions; ++i)
      topic.partitions.emplace_back().index = static_cast<int32_t>(i);
  }
  return out;
}

reply describe_mirrors(const call& c) {
  std::vector<client::topic_info> topics;
  if (const auto name = text_parameter(c.http, "topic")) {
    PESSOA_CHECK(check_topic_name(*name));
    PESSOA_TRY(topics.emplace_back(), c.caller->cluster.topic(*name));
  } else {
    PESSOA_TRY(topics, listed_mirrors(*c.caller));
  }
  PESSOA_TRY(const auto status, read_mirror_status(c.caller->cluster, topics));
  return json_response(mirror_status_as_json(status));
}

} // namespace

void add_mirror_route(route_table& routes) {
  routes.push_back({"GET", "mirrors", describe_mirrors, {"topic"}});
}

} // namespace pessoa::cli::web

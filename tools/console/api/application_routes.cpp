// transactions, streams and connectors.
#include "connect/command/status.hpp"
#include "tools/common/reports/application_json.hpp"
#include "tools/common/reports/state_json.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::cli::web {

namespace {

reply list_transactions(const call& c) {
  PESSOA_TRY(const auto all, c.admin().list_transactions());
  auto list = json::array();
  std::ranges::transform(all, std::back_inserter(list), transaction_as_json);
  return json_response({{"transactions", std::move(list)}});
}

// Each application has a topic APP.topology, but a user may give any topic such a name.
reply list_stream_applications(const call& c) {
  constexpr std::string_view suffix = ".topology";
  PESSOA_TRY(const auto topics, c.caller->topics());
  auto list = json::array();
  for (const auto& topic : *topics) {
    if (!topic.name.ends_with(suffix)) continue;
    const auto id = topic.name.substr(0, topic.name.size() - suffix.size());
    const auto found = streams::describe(c.caller->cluster, id);
    if (found && !found->stages.empty()) list.push_back(application_as_json(id, *found));
    if (!found && http_status_of(found.error().code) >= 500) return found.error();
  }
  return json_response({{"applications", std::move(list)}});
}

reply list_connectors(const call& c) {
  PESSOA_TRY(const auto all, pessoa::connect::connectors_as_json(c.caller->cluster, ""));
  return json_response(all);
}

} // namespace

void add_application_routes(route_table& routes) {
  routes.push_back({"GET", "transactions", list_transactions});
  routes.push_back({"GET", "streams", list_stream_applications});
  routes.push_back({"GET", "connectors", list_connectors});
}

} // namespace pessoa::cli::web

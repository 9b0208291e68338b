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

reply list_stream_applications(const call& c) {
  PESSOA_TRY(const auto topics, c.caller->topics());
  std::vector<std::string> names;
  for (const auto& topic : *topics)
    names.push_back(topic.name);
  PESSOA_TRY(const auto all, find_applications(c.caller->cluster, names));
  return json_response(applications_as_json(all));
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

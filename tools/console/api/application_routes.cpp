// transactions, streams and connectors.
#include "services/connect/command/status.hpp"
#include "services/reports/application_json.hpp"
#include "services/reports/state_json.hpp"
#include "tools/console/api/routes.hpp"

namespace pessoa::console {

namespace {

// Only a request for each transaction tells its partitions.
constexpr size_t described_transactions_max = 500;

// Null if they are unknown.
program::json partitions_as_json(const client::result<client::transaction_info>& described) {
  if (!described) return {};
  auto list = program::json::array();
  for (const auto& at : described->partitions)
    list.push_back({{"topic", at.topic}, {"partition", at.partition}});
  return list;
}

reply list_transactions(const call& c) {
  PESSOA_TRY(const auto all, c.admin().list_transactions());
  auto list = program::json::array();
  size_t described = 0;
  for (const auto& each : all) {
    auto& row = list.emplace_back(reports::transaction_as_json(each));
    if (each.state != "Ongoing" && !each.state.starts_with("Prepare"))
      row["partitions"] = program::json::array();
    else if (described++ < described_transactions_max && !*c.http.cancelled)
      row["partitions"] = partitions_as_json(c.admin().describe_transaction(each.id));
    else
      row["partitions"] = nullptr;
  }
  return json_response({{"transactions", std::move(list)}});
}

// The id is in the body, because a browser would resolve an id such as ".." in a path.
reply abort_transaction(const call& c) {
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"id"}));
  PESSOA_TRY(const auto id, body.text("id"));
  PESSOA_CHECK(c.admin().abort_transaction(id));
  return json_response({{"aborted", id}});
}

reply list_stream_applications(const call& c) {
  PESSOA_TRY(const auto topics, c.caller->topics());
  std::vector<std::string> names;
  for (const auto& topic : *topics)
    names.push_back(topic.name);
  PESSOA_TRY(const auto all, reports::find_applications(c.caller->cluster, names));
  return json_response(reports::applications_as_json(all));
}

reply list_connectors(const call& c) {
  PESSOA_TRY(const auto all, pessoa::connect::connectors_as_json(c.caller->cluster, ""));
  return json_response(all);
}

} // namespace

void add_application_routes(route_table& routes) {
  routes.push_back({"GET", "transactions", list_transactions});
  routes.push_back({"POST", "transactions/abort", abort_transaction});
  routes.push_back({"GET", "streams", list_stream_applications});
  routes.push_back({"GET", "connectors", list_connectors});
}

} // namespace pessoa::console

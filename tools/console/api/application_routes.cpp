// transactions, streams, views and connectors.
#include "client/scan.hpp"
#include "services/connect/command/status.hpp"
#include "services/reports/application_json.hpp"
#include "services/reports/place_offsets.hpp"
#include "services/reports/state_json.hpp"
#include "services/streams/worker/topology_record.hpp"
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
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"id", "started"}));
  PESSOA_TRY(const auto id, body.text("id"));
  PESSOA_TRY(const auto started, body.whole_number("started"));
  if (started) {
    PESSOA_TRY(const auto present, c.admin().describe_transaction(id));
    if (present.state != "Ongoing" || present.started_ms != started)
      return error_response(409, ec::condition_failed,
                            "the transaction has already ended, so nothing was aborted",
                            "look at the list of transactions again");
  }
  PESSOA_CHECK(c.admin().abort_transaction(id));
  return json_response({{"aborted", id}});
}

client::result<reports::applications> find_applications(const call& c) {
  PESSOA_TRY(const auto topics, c.caller->topics());
  std::vector<std::string> names;
  for (const auto& topic : *topics)
    names.push_back(topic.name);
  return reports::find_applications(c.caller->cluster, names);
}

reply list_stream_applications(const call& c) {
  PESSOA_TRY(const auto all, find_applications(c));
  return json_response(reports::applications_as_json(all));
}

// Adds the offsets up to which a view has published a topic, and the newest record below them. That of a PostgreSQL source has the
// time and the position of its commit.
client::result<void> add_commit(const call& c, const std::string& view, const std::string& topic,
                                program::json& out) {
  const auto group = c.admin().describe_group(view);
  if (!group) return group.error().code == ec::not_found ? client::result<void>{} : group.error();
  std::vector<client::topic_partition> partitions;
  std::vector<int64_t> ends;
  for (const auto& each : group->offsets) {
    if (each.at.topic != topic) continue;
    partitions.push_back(each.at);
    ends.push_back(each.committed);
    out["offsets"].push_back({{"partition", each.at.partition}, {"offset", each.committed}});
  }
  if (partitions.empty()) return {};
  const auto is_cancelled = [&c] { return c.http.cancelled->load(); };
  PESSOA_TRY(auto logs, client::find_readable_logs(c.caller->cluster, partitions));
  for (size_t i = 0; i < ends.size(); ++i)
    logs.ranges[i].end = std::max(logs.ranges[i].start, std::min(ends[i], logs.ranges[i].end));
  PESSOA_TRY(const auto lasts,
             reports::offsets_of_place(c.caller->cluster, {formats::place::kind::from_end, 1}, partitions,
                                       logs.ranges, is_cancelled));
  client::partition_ranges ranges;
  for (size_t i = 0; i < lasts.size(); ++i)
    ranges[partitions[i]] = {lasts[i], logs.ranges[i].end};
  PESSOA_TRY(auto reader, client::scan::open(c.caller->cluster, {.deleted = client::on_deleted::skip,
                                                                 .is_cancelled = is_cancelled}));
  PESSOA_CHECK(reader.add(ranges));
  int64_t newest = -1;
  return reader.for_each([&](const client::received& record) -> client::result<void> {
    if (record.timestamp_ms < newest) return {};
    out["time"] = newest = record.timestamp_ms;
    out["lsn"] = nullptr;
    for (const auto& header : record.headers)
      if (header.key == "lsn" && header.value) out["lsn"] = std::string{*header.value};
    return {};
  });
}

bool is_view(const reports::application_report& found) {
  return !found.stages.empty() && std::ranges::any_of(found.names, [](const auto& each) {
    return each.name == streams::view_name && each.definition.starts_with(streams::view_definition);
  });
}

reply list_views(const call& c) {
  PESSOA_TRY(const auto all, find_applications(c));
  auto list = program::json::array();
  for (const auto& [id, found] : all) {
    if (!is_view(found)) continue;
    auto view = reports::application_as_json(id, found);
    auto& commits = view["commits"] = program::json::array();
    for (const auto& topic : found.stages.front().inputs) {
      program::json commit{{"topic", topic},
                           {"offsets", program::json::array()},
                           {"time", nullptr},
                           {"lsn", nullptr},
                           {"problem", nullptr}};
      if (const auto added = add_commit(c, id, topic, commit); !added)
        commit.update({{"time", nullptr}, {"lsn", nullptr}, {"problem", added.error().message}});
      commits.push_back(std::move(commit));
    }
    list.push_back(std::move(view));
  }
  return json_response({{"views", std::move(list)}});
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
  routes.push_back({"GET", "views", list_views});
  routes.push_back({"GET", "connectors", list_connectors});
}

} // namespace pessoa::console

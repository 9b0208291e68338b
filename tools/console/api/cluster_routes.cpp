// cluster, health, moves, load, bucket, actors, events and throughput.
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/program/values.hpp"
#include "services/reports/bucket_json.hpp"
#include "services/reports/event_order.hpp"
#include "services/reports/state_json.hpp"
#include "tools/console/api/routes.hpp"

#include <future>

namespace pessoa::console {

namespace {

// The leaders are asked for each of them, every few seconds.
constexpr size_t sampled_partitions_max = 1000;

template <class T>
reply report(const client::result<T>& found, program::json (*as_json)(const T&)) {
  if (!found) return found.error();
  return json_response(as_json(*found));
}

// Why a node's part of an answer is missing. `permanent`: a later request will not bring it.
program::json gap_as_json(int32_t node, const std::string& reason, bool permanent = false) {
  return {{"node", node}, {"reason", reason}, {"permanent", permanent}};
}

// Asks the nodes side by side, so that a silent one delays the answer only once. Those that fail go into `gaps`.
template <class T>
client::result<std::map<int32_t, T>> ask_nodes(const call& c, program::json& gaps,
                                               const std::function<client::result<T>(int32_t)>& ask) {
  PESSOA_TRY(const auto only, integer_parameter(c.http, "node", 1, INT32_MAX));
  PESSOA_TRY(const auto info, c.admin().info());
  if (only && std::ranges::count(info.nodes, *only, &client::node_info::id) == 0)
    return {ec::unknown_node, joined("there is no node ", *only)};
  std::map<int32_t, std::future<client::result<T>>> asked;
  for (const auto& node : info.nodes) {
    if (only && *only != node.id) continue;
    if (node.state == "up")
      asked[node.id] = std::async(std::launch::async, ask, node.id);
    else
      gaps.push_back(gap_as_json(node.id, "it is " + node.state));
  }
  std::map<int32_t, T> answers;
  for (auto& [node, pending] : asked) {
    auto answer = pending.get();
    if (!answer && answer.error().code == ec::denied) return answer.error();
    if (answer)
      answers.emplace(node, std::move(*answer));
    else
      gaps.push_back(gap_as_json(node, answer.error().message));
  }
  return answers;
}

reply list_actors(const call& c) {
  auto gaps = program::json::array(), list = program::json::array();
  PESSOA_TRY(const auto limit, integer_parameter(c.http, "limit", 1, 10'000));
  PESSOA_TRY(const auto nodes, ask_nodes<std::vector<client::actor_info>>(
                                   c, gaps, [&c](int32_t node) { return c.admin().actors(node); }));
  for (const auto& [node, actors] : nodes) {
    const auto shown = std::min(actors.size(), static_cast<size_t>(limit.value_or(1000)));
    for (size_t i = 0; i < shown; ++i)
      list.push_back(reports::actor_as_json(node, actors[i]));
    if (shown < actors.size())
      gaps.push_back(gap_as_json(node, joined(actors.size() - shown, " more actors are beyond the limit")));
  }
  return json_response({{"actors", std::move(list)}, {"gaps", gaps}});
}

using event_cursor = std::map<int32_t, client::event_position>;

// NODE_PROCESS_SEQUENCE, joined with dots.
result<event_cursor> parse_event_cursor(std::string text) {
  event_cursor cursor;
  if (text.empty()) return cursor;
  std::ranges::replace(text, '_', ' ');
  for (const auto& part : split_at(text, '.')) {
    std::istringstream in{part};
    int32_t node = 0;
    client::event_position at;
    if (!(in >> node >> at.process >> at.sequence) || !in.eof())
      return error{ec::invalid_argument, "the cursor is not one that this route has returned"};
    cursor[node] = at;
  }
  return cursor;
}

client::result<client::event_page> read_all_events(const client::admin& admin, int32_t node,
                                                   client::event_position after) {
  client::event_page all{{}, after, 0, true};
  while (all.more) {
    PESSOA_TRY(const auto page, admin.events(node, all.next));
    if (page.error) return *page.error;
    all.events.insert(all.events.end(), page.events.begin(), page.events.end());
    all.missed += page.missed;
    all.next = page.next;
    all.more = page.more;
  }
  return all;
}

reply list_events(const call& c) {
  PESSOA_TRY(const auto before, parse_event_cursor(text_parameter(c.http, "cursor").value_or("")));
  const auto position = [&before](int32_t node) {
    return before.contains(node) ? before.at(node) : client::event_position{};
  };
  auto gaps = program::json::array(), list = program::json::array();
  PESSOA_TRY(const auto pages, ask_nodes<client::event_page>(c, gaps, [&](int32_t node) {
               return read_all_events(c.admin(), node, position(node));
             }));
  auto cursor = before;
  std::vector<client::node_event> events;
  for (const auto& [node, page] : pages) {
    if (const auto process = position(node).process; process != 0 && process != page.next.process)
      gaps.push_back(gap_as_json(
          node, "it has restarted, and the last events of its previous process may be missing", true));
    if (page.missed > 0)
      gaps.push_back(gap_as_json(node, joined("it has discarded ", page.missed, " older events"), true));
    events.insert(events.end(), page.events.begin(), page.events.end());
    cursor[node] = page.next;
  }
  for (const auto& event : reports::event_order{}.merge(std::move(events))) {
    list.push_back(reports::event_as_json(event));
    list.back()["fromMetadata"] = event.from_metadata;
  }
  std::vector<std::string> parts;
  for (const auto& [node, at] : cursor)
    parts.push_back(joined(node, '_', at.process, '_', at.sequence));
  return json_response({{"events", std::move(list)}, {"gaps", gaps}, {"cursor", program::join(parts, ".")}});
}

// The sum of each topic's end offsets. Two answers give a rate, so the console keeps no history.
reply sample_end_offsets(const call& c) {
  PESSOA_TRY(const auto topics, c.caller->topics());
  std::vector<client::topic_partition> sampled;
  size_t topic_count = 0, partition_count = 0, internal_partition_count = 0;
  for (const auto& topic : *topics) {
    if (topic.is_internal) {
      internal_partition_count += topic.partitions;
      continue;
    }
    ++topic_count;
    partition_count += topic.partitions;
    if (topic.leaderless > 0 || sampled.size() + topic.partitions > sampled_partitions_max) continue;
    for (size_t i = 0; i < topic.partitions; ++i)
      sampled.push_back({topic.name, static_cast<int32_t>(i)});
  }
  PESSOA_TRY(const auto reader, client::consumer::create(c.caller->cluster));
  PESSOA_TRY(const auto logs, reader.offsets_of(sampled));
  std::map<std::string, int64_t> ends;
  for (size_t i = 0; i < sampled.size(); ++i)
    ends[sampled[i].topic] += logs[i].end;
  return json_response({{"topics", topic_count},
                        {"partitions", partition_count},
                        {"internalPartitions", internal_partition_count},
                        {"sampledPartitions", sampled.size()},
                        {"endOffsets", ends}});
}

// Pages ask every few seconds, so the bucket's folders are not listed anew.
reply show_bucket(const call& c) {
  const auto topic = text_parameter(c.http, "topic");
  if (topic) PESSOA_CHECK(c.caller->cluster.topic(*topic));
  PESSOA_TRY(auto status, client::bucket_admin{c.caller->cluster}.status());
  if (topic) reports::keep_bucket_topic(status, *topic);
  auto out = reports::bucket_as_json(status);
  if (!topic) out.erase("partitions");
  return json_response(out);
}

} // namespace

void add_cluster_routes(route_table& routes) {
  routes.push_back(
      {"GET", "cluster", [](const call& c) { return report(c.admin().info(), reports::cluster_as_json); }});
  routes.push_back(
      {"GET", "health", [](const call& c) { return report(c.admin().health(), reports::health_as_json); }});
  routes.push_back(
      {"GET", "moves", [](const call& c) { return report(c.admin().moves(), reports::moves_as_json); }});
  routes.push_back(
      {"GET", "load", [](const call& c) { return report(c.admin().load(), reports::load_as_json); }});
  routes.push_back({"GET", "bucket", show_bucket, {"topic"}});
  routes.push_back({"GET", "actors", list_actors, {"node", "limit"}});
  routes.push_back({"GET", "events", list_events, {"node", "cursor"}});
  routes.push_back({"GET", "throughput", sample_end_offsets});
}

} // namespace pessoa::console

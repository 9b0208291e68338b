#include "api/site_notes.hpp"

#include "protocol/metadata/leader_rack.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

namespace {

std::string shown_round_trip(const node_registered& node) { return joined(node.round_trip_ms, "ms"); }

std::string shown_leader_rack(const node_registered& node) {
  return node.leader_rack.empty() ? "none" : pessoa::quoted(node.leader_rack);
}

void add_difference(const actors::routing_snapshot& routes, std::string_view flag,
                    std::string (*show)(const node_registered&), std::vector<std::string>& notes) {
  std::map<std::string, std::vector<node_id>> by_value;
  for (const auto& [id, node] : routes.nodes)
    if (!node.marks.lost) by_value[show(node.registration)].push_back(id);
  if (by_value.size() < 2) return;
  std::string values;
  for (const auto& [value, nodes] : by_value) {
    values += joined(values.empty() ? "" : "; ", value, nodes.size() == 1 ? " on node " : " on nodes ");
    for (const auto id : nodes)
      values += joined(id == nodes.front() ? "" : ", ", id);
  }
  notes.push_back(joined("the nodes differ in ", flag, " (", values, "): restart them with the same value"));
}

void add_empty_racks(const actors::routing_snapshot& routes, std::vector<std::string>& notes) {
  const auto is_empty = [&](const std::string& rack) {
    return !rack.empty() && std::ranges::none_of(routes.nodes, [&](const auto& entry) {
      return entry.second.registration.rack == rack;
    });
  };
  if (const auto rack = protocol::default_leader_rack(routes.nodes); is_empty(rack))
    notes.push_back(joined("no node is in the leader rack ", pessoa::quoted(rack),
                           ": start one with that --rack, or change --leader-rack"));
  const actors::topic_route* first = nullptr;
  size_t count = 0;
  for (const auto& [id, topic] : routes.topics)
    if (is_empty(topic->config.leader_rack) && count++ == 0) first = topic.get();
  if (first == nullptr) return;
  notes.push_back(joined("no node is in the rack ", pessoa::quoted(first->config.leader_rack),
                         " that leader.rack of topic ", first->name, " names",
                         count > 1 ? joined(", and likewise for ", count - 1, " more") : "",
                         ": change the setting with 'pessoa topic alter'"));
}

void add_majority_rack(const actors::routing_snapshot& routes, std::vector<std::string>& notes) {
  std::map<std::string, size_t> votes;
  for (const auto& [id, node] : routes.nodes)
    if (const auto& rack = node.registration.rack; !rack.empty() && !node.marks.lost)
      votes[rack] += static_cast<size_t>(std::ranges::count(routes.voters, id));
  if (votes.size() < 2 || routes.voters.size() < 3) return;
  for (const auto& [rack, count] : votes)
    if (2 * count > routes.voters.size())
      notes.push_back(
          joined("rack ", pessoa::quoted(rack), " has ", count, " of the ", routes.voters.size(),
                 " voters, so the cluster stops without it: it takes running nodes in three racks"));
}

} // namespace

void add_site_notes(const actors::routing_snapshot& routes, std::vector<std::string>& notes) {
  add_difference(routes, "--round-trip", shown_round_trip, notes);
  add_difference(routes, "--leader-rack", shown_leader_rack, notes);
  add_empty_racks(routes, notes);
  add_majority_rack(routes, notes);
}

} // namespace pessoa::api

// DescribeQuorum: the voters and observers of the metadata log, as the controller knows them.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "schema/host_port.hpp"

namespace pessoa::kafka {

namespace {

using quorum_entry = describe_quorum_response::topic::partition;

constexpr std::string_view metadata_topic = "__cluster_metadata";

// The controller keeps no times: a node with a link is heard now, and one with the whole log is caught up now.
template <class State>
State state_of_member(const quorum_member& member, offset committed_end, timestamp now) {
  State out;
  out.replica_id = member.node.value();
  out.replica_directory_id = topic_id{member.directory.raw()};
  out.log_end_offset = member.log_end.value();
  if (member.log_end != no_offset) out.last_fetch_timestamp = now.value();
  if (member.log_end >= committed_end) out.last_caught_up_timestamp = now.value();
  return out;
}

void add_peer_listener(node_id id, const actors::routing_snapshot& routes, describe_quorum_response& out) {
  const auto node = routes.nodes.find(id);
  if (node == routes.nodes.end()) return;
  if (auto at = parse_host_port(node->second.registration.peer))
    out.nodes.push_back({id.value(), {{"PEER", at->host, static_cast<int16_t>(at->port)}}});
}

void describe_members(const exchange& x, const controller_outcome& controller,
                      describe_quorum_response& out) {
  const auto& quorum = controller.quorum;
  const auto now = x.to().time().wall();
  const auto routes = x.to().routes();
  auto& entry = out.topics.front().partitions.front();
  entry.leader_id = controller.node.value();
  entry.leader_epoch = quorum.term.value();
  entry.high_watermark = quorum.committed_end.value();
  for (const auto& member : quorum.members) {
    if (member.voter) {
      entry.current_voters.push_back(
          state_of_member<quorum_entry::voter_state>(member, quorum.committed_end, now));
      add_peer_listener(member.node, *routes, out);
    } else {
      entry.observers.push_back(
          state_of_member<quorum_entry::observer_state>(member, quorum.committed_end, now));
    }
  }
}

} // namespace

template <>
kj::Promise<answer> describe_quorum_handler::handle(exchange x, describe_quorum_request asked) {
  describe_quorum_response out;
  const auto& topics = asked.topics;
  if (topics.size() != 1 || topics[0].topic_name != metadata_topic || topics[0].partitions.size() != 1
      || topics[0].partitions[0].partition_index != 0) {
    set_outcome(
        x, error{ec::invalid_argument, "the only quorum is that of partition 0 of __cluster_metadata"}, out);
    return reply(x, out);
  }
  out.topics.push_back({std::string{metadata_topic}, {quorum_entry{}}});
  return x.to()
      .operate(describe_controller_request{})
      .then([x, out = std::move(out)](result<controller_outcome> controller) mutable {
        if (controller)
          describe_members(x, *controller, out);
        else
          set_outcome(x, controller.error(), out.topics.front().partitions.front());
        return reply(x, out);
      });
}

} // namespace pessoa::kafka

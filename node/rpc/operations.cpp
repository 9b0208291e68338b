#include "node/rpc/operations.hpp"

#include "api/moves.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::node {

namespace {

result<std::vector<node_id>> read_node_list(capnp::List<int32_t>::Reader in) {
  constexpr unsigned nodes_max = 1000;
  if (in.size() > nodes_max)
    return error{ec::invalid_argument, joined(in.size(), " nodes are named, at most ", nodes_max, " may be")};
  std::vector<node_id> out;
  for (auto id : in)
    out.emplace_back(id);
  return out;
}

// The request may go to another node, whose link takes no large message.
result<std::string> read_moved_topic(capnp::Text::Reader in) {
  auto name = text_of(in);
  PESSOA_CHECK(check_topic_name(name));
  return name;
}

void write_move(const api::move_status& move, wire::Move::Builder out) {
  out.initAt().setTopic(text(move.topic));
  out.getAt().setPartition(move.key.index.value());
  write_ids(move.replicas, out.initReplicas(static_cast<unsigned>(move.replicas.size())));
  write_ids(move.target, out.initTarget(static_cast<unsigned>(move.target.size())));
  out.setReason(text(move.reason));
  out.setWaitsFor(text(move.waits_for));
  out.setBytesCopied(move.bytes_copied);
  out.setBytesLeft(move.bytes_left);
}

void write_load_move(const api::load_move_status& status, wire::LoadMove::Builder out) {
  const auto& move = status.move;
  out.initAt().setTopic(text(status.topic));
  out.getAt().setPartition(move.key.index.value());
  out.setFrom(move.from.value());
  out.setTo(move.to.value());
  out.setCopies(move.copies);
  out.setTimeMs(move.time.value());
  out.setWhy(text(move.why));
}

void write_move_report(const api::move_report& report, wire::MoveReport::Builder out) {
  auto moves = out.initMoves(static_cast<unsigned>(report.moves.size()));
  for (unsigned i = 0; i < moves.size(); ++i)
    write_move(report.moves[i], moves[i]);
  auto removals = out.initRemovals(static_cast<unsigned>(report.removals.size()));
  for (unsigned i = 0; i < removals.size(); ++i) {
    removals[i].setNode(report.removals[i].node.value());
    removals[i].setReplicas(static_cast<uint32_t>(report.removals[i].replicas));
    removals[i].setWaitsFor(text(report.removals[i].waits_for));
  }
  auto load_moves = out.initLoadMoves(static_cast<unsigned>(report.load_moves.size()));
  for (unsigned i = 0; i < load_moves.size(); ++i)
    write_load_move(report.load_moves[i], load_moves[i]);
  out.setTotal(static_cast<uint32_t>(report.total));
  out.setPaused(report.settings.paused);
  out.setBytesPerSecond(report.settings.bytes_per_second);
  out.setBalancing(report.balancing);
}

} // namespace

result<api::operator_request> read_operator_request(wire::Admin::MovePartitionParams::Reader in) {
  using action = move_partition_request::action;
  PESSOA_TRY(auto topic, read_moved_topic(in.getTopic()));
  PESSOA_TRY(auto target, read_node_list(in.getTarget()));
  const auto what = static_cast<unsigned>(in.getAction());
  if (what > static_cast<unsigned>(action::unpin))
    return error{ec::invalid_argument, joined("action ", what, " is not one of move, cancel, unpin")};
  if (static_cast<action>(what) != action::move && !target.empty())
    return error{ec::invalid_argument, "only the action 'move' takes a target"};
  return api::operator_request{move_partition_request{std::move(topic), partition_id{in.getPartition()},
                                                      static_cast<action>(what), std::move(target)}};
}

result<api::operator_request> read_operator_request(wire::Admin::ConfigureMovesParams::Reader in) {
  if (in.getPause() && in.getResume())
    return error{ec::invalid_argument, "pause and resume exclude each other"};
  auto paused = in.getPause() || in.getResume() ? std::optional{in.getPause()} : std::nullopt;
  return api::operator_request{configure_moves_request{paused, in.getBytesPerSecond()}};
}

result<api::operator_request> read_operator_request(wire::Admin::ElectLeaderParams::Reader in) {
  PESSOA_TRY(auto topic, read_moved_topic(in.getTopic()));
  if (in.getNode() != -1 && !in.getUnclean())
    return error{ec::invalid_argument,
                 "only an unclean election takes a node; a move changes the preferred one"};
  return api::operator_request{elect_leader_request{std::move(topic), partition_id{in.getPartition()},
                                                    in.getUnclean(), node_id{in.getNode()},
                                                    in.getValidateOnly(), std::nullopt, in.getEndsWait()}};
}

result<api::operator_request> read_operator_request(wire::Admin::CanStopParams::Reader in) {
  PESSOA_TRY(auto nodes, read_node_list(in.getNodes()));
  return api::operator_request{check_stop_request{std::move(nodes)}};
}

result<api::operator_request> read_operator_request(wire::Admin::DrainNodeParams::Reader in) {
  return api::operator_request{
      drain_node_request{node_id{in.getNode()}, !in.getUndrain(), in.getForce(), in.getKeepMs()}};
}

result<api::operator_request> read_operator_request(wire::Admin::RemoveNodesParams::Reader in) {
  PESSOA_TRY(auto nodes, read_node_list(in.getNodes()));
  return api::operator_request{remove_nodes_request{std::move(nodes), in.getLowerReplicas(), in.getCancel()}};
}

result<elect_leader_request> read_bucket_election(wire::Admin::ElectFromBucketParams::Reader in) {
  PESSOA_TRY(auto topic, read_moved_topic(in.getTopic()));
  return elect_leader_request{std::move(topic), partition_id{in.getPartition()}, true, node_id{in.getNode()},
                              in.getValidateOnly()};
}

void write_decision(const controller_outcome& outcome, wire::Decision::Builder out) {
  out.setIndex(outcome.index.value());
  write_lines(outcome.obstacles, out.initObstacles(static_cast<unsigned>(outcome.obstacles.size())));
  write_lines(outcome.notes, out.initNotes(static_cast<unsigned>(outcome.notes.size())));
}

kj::Promise<void>
report_moves(rpc_caller& caller,
             capnp::CallContext<wire::Admin::MovesParams, wire::Admin::MovesResults> context) {
  return api::gather_moves(caller.to, caller.others).then([context](result<api::move_report> report) mutable {
    if (!report) return refuse(context, report.error());
    write_move_report(*report, context.getResults().initReport());
  });
}

} // namespace pessoa::node

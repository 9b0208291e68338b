// The calls of an admin that move partitions, and stop or remove nodes.
#include "client/call_admin.hpp"
#include "client/rpc/transaction_calls.hpp"
#include "client/rpc/wire_words.hpp"
#include "pessoa/admin.hpp"
#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

using admin_client = wire::Admin::Client;

std::string copy_of(capnp::Text::Reader in) { return {in.cStr(), in.size()}; }

std::vector<std::string> lines_of(capnp::List<capnp::Text>::Reader in) {
  std::vector<std::string> out;
  for (auto line : in)
    out.push_back(copy_of(line));
  return out;
}

std::vector<int32_t> ids_of(capnp::List<int32_t>::Reader in) {
  std::vector<int32_t> out;
  for (auto id : in)
    out.push_back(id);
  return out;
}

kj::ArrayPtr<const int32_t> as_list(const std::vector<int32_t>& ids) { return {ids.data(), ids.size()}; }

move_report read_move_report(wire::MoveReport::Reader in) {
  move_report out{{}, in.getTotal(), {}, in.getPaused(), in.getBytesPerSecond(), in.getBalancing()};
  for (auto move : in.getMoves())
    out.moves.push_back({{copy_of(move.getAt().getTopic()), move.getAt().getPartition()},
                         ids_of(move.getReplicas()),
                         ids_of(move.getTarget()),
                         copy_of(move.getReason()),
                         copy_of(move.getWaitsFor()),
                         move.getBytesCopied(),
                         move.getBytesLeft()});
  for (auto removal : in.getRemovals())
    out.removals.push_back({removal.getNode(), removal.getReplicas(), copy_of(removal.getWaitsFor())});
  for (const auto move : in.getLoadMoves())
    out.load_moves.push_back({{copy_of(move.getAt().getTopic()), move.getAt().getPartition()},
                              move.getFrom(),
                              move.getTo(),
                              move.getCopies(),
                              move.getTimeMs(),
                              copy_of(move.getWhy())});
  return out;
}

load_info read_load(wire::Load::Reader in) {
  return {in.getProduced(), in.getConsumed(), in.getReplicated(), in.getStoredBytes()};
}

cluster_load read_cluster_load(wire::LoadReport::Reader in) {
  cluster_load out;
  for (const auto node : in.getNodes())
    out.nodes.push_back({node.getNode(),
                         node.hasLoad() ? std::optional{read_load(node.getLoad())} : std::nullopt,
                         node.getFreeBytes()});
  for (const auto topic : in.getTopics())
    out.topics.push_back({copy_of(topic.getTopic()), read_load(topic.getLoad())});
  for (const auto each : in.getPartitions())
    out.partitions.push_back({{copy_of(each.getAt().getTopic()), each.getAt().getPartition()},
                              each.getLeader(),
                              read_load(each.getLoad()),
                              each.getTooHeavy()});
  return out;
}

template <class Build>
result<decision> ask_decision(const cluster::state& state, const std::string& what, engine::repeat mode,
                              Build build) {
  return call_admin<decision>(state, what, mode, std::move(build), [](engine& core, auto& answer) {
    auto in = answer.getDecision();
    core.metadata().at_least(metadata_index{in.getIndex()}); // later calls see the change
    core.refresh(true);
    return decision{lines_of(in.getObstacles()), lines_of(in.getNotes())};
  });
}

result<decision> ask_move(const cluster::state& state, const topic_partition& at, wire::MoveAction action,
                          const std::vector<int32_t>& target) {
  const auto mode =
      action == wire::MoveAction::CANCEL ? engine::repeat::when_certain : engine::repeat::always;
  return ask_decision(state, "moving " + to_string(at), mode, [=](admin_client& to) {
    auto out = to.movePartitionRequest();
    out.setTopic(text(at.topic));
    out.setPartition(at.partition);
    out.setAction(action);
    out.setTarget(as_list(target));
    return out;
  });
}

result<decision> ask_election(const cluster::state& state, const topic_partition& at,
                              const std::optional<unclean_election>& unclean) {
  return ask_decision(state, "electing a leader of " + to_string(at), engine::repeat::when_certain,
                      [=](admin_client& to) {
                        auto out = to.electLeaderRequest();
                        out.setTopic(text(at.topic));
                        out.setPartition(at.partition);
                        out.setUnclean(unclean.has_value());
                        out.setNode(unclean ? unclean->node.value_or(-1) : -1);
                        out.setValidateOnly(unclean && unclean->validate_only);
                        return out;
                      });
}

result<decision> ask_election_from_bucket(const cluster::state& state, const topic_partition& at,
                                          const unclean_election& election) {
  return ask_decision(state, "continuing " + to_string(at) + " from the bucket", engine::repeat::when_certain,
                      [=](admin_client& to) {
                        auto out = to.electFromBucketRequest();
                        out.setTopic(text(at.topic));
                        out.setPartition(at.partition);
                        out.setNode(election.node.value_or(-1));
                        out.setValidateOnly(election.validate_only);
                        return out;
                      });
}

result<decision> ask_drain(const cluster::state& state, int32_t node,
                           const std::optional<drain_options>& drain) {
  return ask_decision(state, "draining node " + std::to_string(node), engine::repeat::always,
                      [=](admin_client& to) {
                        auto out = to.drainNodeRequest();
                        out.setNode(node);
                        out.setUndrain(!drain);
                        out.setForce(drain && drain->force);
                        out.setKeepMs(drain ? drain->keep.count() : 0);
                        return out;
                      });
}

result<decision> ask_removal(const cluster::state& state, const std::vector<int32_t>& nodes,
                             bool lower_replicas, bool cancel) {
  return ask_decision(state, "removing nodes", engine::repeat::always, [=](admin_client& to) {
    auto out = to.removeNodesRequest();
    out.setNodes(as_list(nodes));
    out.setLowerReplicas(lower_replicas);
    out.setCancel(cancel);
    return out;
  });
}

// The ids that may have a transaction in the partition which their coordinator has not seen begin. Its producer could commit the
// rest of it, and would not learn of the lost part. Error also: invalid_argument, if one is known to be open.
result<std::vector<std::string>> find_ids_in_doubt(const cluster& of, const topic_partition& at) {
  std::vector<std::string> in_doubt;
  if (at.topic == transactions_topic) return in_doubt;
  const admin asking{of};
  const auto all = asking.list_transactions();
  if (!all) {
    auto why = all.error();
    why.message += "; if a partition of __transaction_state is damaged too, accept its loss first";
    return why;
  }
  for (const auto& each : *all) {
    if (each.state != "Ongoing") {
      PESSOA_TRY(const bool may_commit, of.internals()->wait<bool>([id = each.id, at](engine& core) {
        return may_commit_to(core, id, at);
      }));
      if (may_commit) in_doubt.push_back(each.id);
      continue;
    }
    PESSOA_TRY(const auto open, asking.describe_transaction(each.id));
    if (open.state == "Ongoing" && std::ranges::count(open.partitions, at) > 0)
      return error{ec::invalid_argument, "the transaction of " + pessoa::quoted(each.id) + " is open in "
                                             + to_string(at)
                                             + ", and could commit without its lost records: stop its "
                                               "producer, or end it with 'pessoa txn abort'"};
  }
  return in_doubt;
}

// Returns how many it has fenced: none if the node is going to refuse, because the partition is intact or has other replicas.
result<size_t> fence_ids_in_doubt(const cluster& of, const topic_partition& at) {
  PESSOA_TRY(const auto ids, find_ids_in_doubt(of, at));
  if (ids.empty()) return size_t{0};
  const admin asking{of};
  PESSOA_TRY(const auto topic, of.topic(at.topic));
  for (const auto& partition : topic.partitions)
    if (partition.index == at.partition && partition.replicas.size() > 1) return size_t{0};
  PESSOA_TRY(const auto verified, asking.verify(at));
  if (verified.problems.empty()) return size_t{0};
  for (const auto& id : ids)
    if (const auto aborted = asking.abort_transaction(id); !aborted && aborted.error().code != ec::not_found)
      return aborted.error();
  return ids.size();
}

} // namespace

result<move_report> admin::moves() const {
  return call_admin<move_report>(
      *cluster_.internals(), "listing the moves", engine::repeat::always,
      [](admin_client& to) { return to.movesRequest(); },
      [](engine&, auto& answer) { return read_move_report(answer.getReport()); });
}

result<cluster_load> admin::load() const {
  return call_admin<cluster_load>(
      *cluster_.internals(), "reading the load", engine::repeat::always,
      [](admin_client& to) { return to.loadRequest(); },
      [](engine&, auto& answer) { return read_cluster_load(answer.getReport()); });
}

result<decision> admin::configure_moves(const move_settings& settings) const {
  if (settings.bytes_per_second == uint64_t{0})
    return error{ec::invalid_argument, "a rate of 0 would stop repairs; pause balancing instead"};
  return ask_decision(*cluster_.internals(), "configuring moves", engine::repeat::always,
                      [settings](admin_client& to) {
                        auto out = to.configureMovesRequest();
                        out.setPause(settings.paused == true);
                        out.setResume(settings.paused == false);
                        out.setBytesPerSecond(settings.bytes_per_second.value_or(0));
                        return out;
                      });
}

result<decision> admin::move_partition(const topic_partition& at, const std::vector<int32_t>& target) const {
  return ask_move(*cluster_.internals(), at, wire::MoveAction::MOVE, target);
}

result<decision> admin::cancel_move(const topic_partition& at) const {
  return ask_move(*cluster_.internals(), at, wire::MoveAction::CANCEL, {});
}

result<decision> admin::unpin(const topic_partition& at) const {
  return ask_move(*cluster_.internals(), at, wire::MoveAction::UNPIN, {});
}

result<decision> admin::elect_preferred(const topic_partition& at) const {
  return ask_election(*cluster_.internals(), at, std::nullopt);
}

result<decision> admin::elect_unclean(const topic_partition& at, const unclean_election& election) const {
  if (election.from_bucket) return ask_election_from_bucket(*cluster_.internals(), at, election);
  return ask_election(*cluster_.internals(), at, election);
}

result<decision> admin::stop_waiting(const topic_partition& at) const {
  return ask_decision(*cluster_.internals(), "ending the wait of " + to_string(at), engine::repeat::always,
                      [at](admin_client& to) {
                        auto out = to.electLeaderRequest();
                        out.setTopic(text(at.topic));
                        out.setPartition(at.partition);
                        out.setEndsWait(true);
                        return out;
                      });
}

result<decision> admin::accept_loss(const topic_partition& at) const {
  PESSOA_TRY(const auto fenced, fence_ids_in_doubt(cluster_, at));
  auto accepted = ask_decision(*cluster_.internals(), "accepting the loss in " + to_string(at),
                               engine::repeat::when_certain, [at](admin_client& to) {
                                 auto out = to.acceptLossRequest();
                                 out.setTopic(text(at.topic));
                                 out.setPartition(at.partition);
                                 return out;
                               });
  if (accepted && fenced > 0)
    accepted->notes.push_back(
        "transactional ids that were fenced, because they may have had a transaction open there: "
        + std::to_string(fenced));
  return accepted;
}

result<decision> admin::can_stop(const std::vector<int32_t>& nodes) const {
  return ask_decision(*cluster_.internals(), "asking whether nodes can stop", engine::repeat::always,
                      [nodes](admin_client& to) {
                        auto out = to.canStopRequest();
                        out.setNodes(as_list(nodes));
                        return out;
                      });
}

result<decision> admin::drain(int32_t node, const drain_options& options) const {
  return ask_drain(*cluster_.internals(), node, options);
}

result<decision> admin::undrain(int32_t node) const {
  return ask_drain(*cluster_.internals(), node, std::nullopt);
}

result<decision> admin::remove_nodes(const std::vector<int32_t>& nodes, bool lower_replicas) const {
  return ask_removal(*cluster_.internals(), nodes, lower_replicas, false);
}

result<decision> admin::cancel_removal(const std::vector<int32_t>& nodes) const {
  return ask_removal(*cluster_.internals(), nodes, false, true);
}

} // namespace pessoa::client

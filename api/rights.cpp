#include "api/rights.hpp"

#include "schema/internal_topics.hpp"

namespace pessoa::api {

result<void> permit_some(const front& to, const needs& operation, resource_kind kind) {
  const auto right = operation.on(kind);
  return right ? to.permit_some(*right, kind) : result<void>{};
}

result<void> permit_all(const front& to, const needs& operation, resource_kind kind) {
  const auto right = operation.on(kind);
  return right ? to.permit_all(*right, kind) : result<void>{};
}

const needs& needs_of(const protocol::group_request& request) {
  if (const auto* share = std::get_if<protocol::share_request>(&request)) {
    if (std::holds_alternative<protocol::share_heartbeat>(share->what)) return rights::join_group;
    if (const auto* open = std::get_if<protocol::open_queue>(&share->what))
      return open->create_with ? rights::change_settings : rights::work_in_queue;
    if (std::holds_alternative<protocol::describe_queue>(share->what)) return rights::fetch_offsets;
    if (std::holds_alternative<protocol::seek_queue>(share->what)) return rights::commit_offsets;
    return std::holds_alternative<protocol::forget_queue_topics>(share->what) ? rights::delete_offsets
                                                                              : rights::change_settings;
  }
  if (std::holds_alternative<protocol::delete_group>(request)) return rights::delete_group;
  if (std::holds_alternative<protocol::delete_offsets>(request)) return rights::delete_offsets;
  if (std::holds_alternative<protocol::describe_group>(request)) return rights::see_group;
  if (std::holds_alternative<protocol::fetch_offsets>(request)) return rights::fetch_offsets;
  if (const auto* commit = std::get_if<protocol::commit_offsets>(&request))
    return commit->transaction ? rights::commit_offsets_in_transaction : rights::commit_offsets;
  const bool joins = std::holds_alternative<protocol::join_group>(request)
                     || std::holds_alternative<protocol::consumer_group_heartbeat>(request);
  return joins ? rights::join_group : rights::stay_in_group;
}

const needs& needs_of(const protocol::transaction_request& request) {
  return std::holds_alternative<protocol::describe_transaction>(request) ? rights::see_transaction
                                                                         : rights::run_transaction;
}

result<void> permit_change(const front& to, const alter_topic_request& request) {
  const bool moves_or_restores = request.replicas != -1 || request.restore_source != 0;
  const bool adds_partitions = request.partitions != -1 || !request.assignment.empty();
  const bool changes_settings = !request.config.empty() || request.replaces_config;
  if (moves_or_restores) PESSOA_CHECK(permit(to, rights::operate_cluster, resource_kind::cluster));
  if (adds_partitions) PESSOA_CHECK(permit(to, rights::add_partitions, resource_kind::topic, request.name));
  // Readers of schemas send an empty request, to have the controller confirm that there is no store.
  if (request.name == schemas_topic && !changes_settings)
    return permit(to, rights::see_topic, resource_kind::topic, request.name);
  // An empty request reveals whether the topic exists, so it needs a right too.
  if (changes_settings || (!moves_or_restores && !adds_partitions))
    return permit(to, rights::change_settings, resource_kind::topic, request.name);
  return {};
}

result<void> permit_change(const front& to, const create_topic_request& request) {
  if (request.restore_source != 0) PESSOA_CHECK(permit(to, rights::operate_cluster, resource_kind::cluster));
  return to.permit_creation(request.name);
}

result<void> permit_change(const front& to, const operator_request& request) {
  const bool only_asks = std::holds_alternative<check_stop_request>(request)
                         || std::holds_alternative<describe_controller_request>(request)
                         || std::holds_alternative<describe_load_request>(request);
  return permit(to, only_asks ? rights::see_cluster : rights::operate_cluster, resource_kind::cluster);
}

result<void> permit_or_restore(const front& to, const needs& operation, const topic_id& topic) {
  const auto routes = to.routes();
  const auto* found = routes->find(topic);
  const bool is_restore =
      found != nullptr && found->restore.running && may(to, rights::restore_records, resource_kind::cluster);
  return is_restore ? result<void>{} : permit(to, operation, topic);
}

result<void> permit_abort_in_partition(const front& to) {
  if (to.may(access_operation::cluster_action, resource_kind::cluster)) return {};
  return permit(to, rights::operate_cluster, resource_kind::cluster);
}

} // namespace pessoa::api

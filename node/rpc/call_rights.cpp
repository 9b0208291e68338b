#include "node/rpc/call_rights.hpp"

#include "api/rights.hpp"
#include "node/rpc/requests.hpp"
#include "schema/cut_offsets.hpp"
#include "schema/wire/convert.hpp"

#include <capnp/dynamic.h>

namespace pessoa::node {

namespace {

// In place of a parameter: the group of the membership; a transactional id that only the coordinator knows.
constexpr std::string_view own_group = "(own)", unnamed = "(unnamed)";

// The operation of a call, and the paths of the parameters that name its resources. Each entry of a list counts.
struct call_row {
  api::needs operation = {};
  std::vector<std::string_view> topics = {}; // names or ids
  std::string_view group = "group", transactional_id = "transactionalId";
};

using call_table = std::map<std::string_view, call_row>; // by "Interface.method"

call_table make_call_table() {
  namespace rights = api::rights;
  // For calls that the front decides, and for lists, which leave out what is hidden.
  const call_row by_front, filtered, login_only;
  return {
      {"Session.admin", login_only},
      {"Session.producer", by_front},
      {"Session.consumer", login_only},
      {"Session.metadata", filtered},
      {"Session.joinGroup", {rights::join_group, {"request.topics", "request.bundles"}, "request.group"}},
      {"Session.initTransactions", {rights::run_transaction}},
      {"Session.sendOffsets", {rights::commit_offsets_in_transaction, {"offsets"}, "group", unnamed}},
      {"Session.endTransaction", {rights::run_transaction}},
      // Its handler decides about the group.
      {"Session.stableOffsets", {{.topic = rights::fetch_offsets.topic}, {"partitions.topic"}}},
      {"GroupMembership.heartbeat", {rights::stay_in_group, {}, own_group}},
      {"GroupMembership.commit", {rights::commit_offsets, {"offsets"}, own_group}},
      {"GroupMembership.subscribe", {rights::join_group, {"topics"}, own_group}},
      {"GroupMembership.leave", login_only},
      {"Producer.produce", by_front},
      {"Producer.produceRecords", by_front},
      {"Producer.produceMany", by_front},
      {"Producer.appendIf", by_front},
      {"Producer.sampleKeys", {rights::produce, {"topic"}}},
      {"Consumer.fetch", {rights::fetch, {"request.position.topic"}}},
      {"Consumer.offset", {rights::see_topic, {"request.topic"}}},
      {"Consumer.fetchRecords", {rights::fetch, {"request.position.topic"}}},
      {"Consumer.fetchMany", by_front},
      {"Consumer.work", by_front},
      {"Consumer.retryLetters", by_front},
      {"Consumer.retrySelectedLetters", by_front},
      {"Consumer.discardLetters", by_front},
      {"Consumer.get", by_front},
      {"Consumer.history", by_front},
      {"Admin.createQueue", {{.group = rights::change_settings.group}, {}, "queue"}},
      {"Admin.openQueue", {rights::work_in_queue, {"topics"}, "queue"}},
      {"Admin.describeQueue", {rights::see_group, {}, "queue"}},
      {"Admin.alterQueue", {{.group = rights::change_settings.group}, {}, "queue"}},
      {"Admin.seekQueue", {rights::commit_offsets, {"offsets"}, "queue"}},
      {"Admin.deleteQueue", {rights::delete_offsets, {"topics"}, "queue"}},
      {"Admin.restoreQueue", {rights::commit_offsets, {"partitions.topicId"}, "queue"}},
      {"Admin.createTopic", by_front},
      {"Admin.deleteTopic", by_front},
      {"Admin.alterTopic", by_front},
      {"Admin.describeTopic", {rights::see_topic, {"name"}}},
      {"Admin.cluster", login_only},
      {"Admin.health", {rights::see_cluster}},
      // The front decides it too, but a forwarded call reaches the leader's front as that of a node.
      {"Admin.deleteRecords", {rights::delete_records, {"topic"}}},
      {"Admin.listGroups", filtered},
      {"Admin.describeGroup", {rights::see_group}},
      {"Admin.deleteGroup", {rights::delete_group}},
      {"Admin.seekGroup", {rights::commit_offsets, {"offsets"}}},
      {"Admin.acknowledgeRecovery", by_front},
      {"Admin.verifyPartition", {rights::verify_replicas, {"topic"}}},
      {"Admin.verifyReplica", {rights::verify_replicas, {"topic"}}},
      {"Admin.events", {rights::see_cluster}},
      {"Admin.actors", {rights::see_cluster}},
      {"Admin.deleteGroupOffsets", {rights::delete_offsets, {"topic"}}},
      {"Admin.replicaStatuses", {rights::see_cluster}},
      {"Admin.moves", {rights::see_cluster}},
      {"Admin.load", {rights::see_cluster}},
      {"Admin.movePartition", by_front},
      {"Admin.configureMoves", by_front},
      {"Admin.electLeader", by_front},
      {"Admin.canStop", by_front},
      {"Admin.drainNode", by_front},
      {"Admin.removeNodes", by_front},
      {"Admin.beginRestore", by_front},
      {"Admin.restoreBatches", {rights::restore_records, {"topic"}}},
      {"Admin.finishRestore", by_front},
      {"Admin.listArchives", by_front},
      {"Admin.readCatalog", by_front},
      {"Admin.readArchivedPartitions", by_front},
      {"Admin.readArchivedGroups", by_front},
      {"Admin.adoptArchive", by_front},
      {"Admin.rehearseArchive", by_front},
      {"Admin.readSignsOfLife", by_front},
      {"Admin.checkArchivedChains", by_front},
      {"Admin.electFromBucket", by_front},
      {"Admin.acceptLoss", by_front},
      {"Admin.columns", by_front},
      {"Admin.publishColumns", by_front},
      {"Admin.changeOwnership", by_front},
      {"Admin.compactTopic", by_front},
      {"Admin.compactionProgress", by_front},
      {"Admin.readArchivedColumns", by_front},
      {"Admin.listTransactions", filtered},
      {"Admin.describeTransaction", {rights::see_transaction}},
      {"Admin.abortTransaction", {rights::run_transaction}},
      {"Admin.access", {rights::see_access}},
      {"Admin.changeAccess", by_front},
      {"Admin.exportAccess", by_front},
      {"Admin.changeHold", by_front},
      {"Admin.pauseCommits", by_front},
      {"Admin.resumeCommits", by_front},
      {"Admin.listGroupOffsets", by_front},
      {"Admin.cutPartition", by_front},
      {"Admin.checkAccess", {rights::see_access}},
      {"Admin.securityStatus", {rights::see_access}},
      {"Admin.quotas", {rights::see_quotas}},
      {"Admin.bucketStatus", {rights::see_cluster}},
      {"Admin.bucketReports", {rights::see_cluster}},
      {"Admin.claimBucket", by_front},
      {"Admin.purgeBucket", by_front},
  };
}

const call_row* find_call(const capnp::InterfaceSchema::Method& method) {
  static const auto table = make_call_table();
  const auto found = table.find(std::string{method.getContainingInterface().getShortDisplayName().cStr()}
                                + '.' + method.getProto().getName().cStr());
  return found == table.end() ? nullptr : &found->second;
}

result<void> permit_parameter(const api::front& to, const api::needs& operation, resource_kind kind,
                              const capnp::DynamicValue::Reader& value, std::string_view path) {
  if (value.getType() == capnp::DynamicValue::LIST) {
    for (const auto entry : value.as<capnp::DynamicList>())
      PESSOA_CHECK(permit_parameter(to, operation, kind, entry, path));
    return {};
  }
  if (value.getType() == capnp::DynamicValue::TEXT)
    return api::permit(to, operation, kind, text_of(value.as<capnp::Text>()));
  if (value.as<capnp::DynamicStruct>().getSchema()
      == capnp::Schema::from<wire::GroupPosition>()) { // its id wins over its name
    const auto position = value.as<wire::GroupPosition>();
    const auto id = wire::read<topic_id>(position.getTopicId());
    // An owner need not read its tables.
    const bool is_cut = operation.transactional_id && is_cut_note(text_of(position.getMetadata()));
    const auto& needed = is_cut ? api::rights::produce : operation;
    return id.is_nil() ? api::permit(to, needed, kind, text_of(position.getAt().getTopic()))
                       : api::permit(to, needed, id);
  }
  if (path.empty()) return api::permit(to, operation, wire::read<topic_id>(value.as<wire::Uuid>()));
  const std::string field{path.substr(0, path.find('.'))};
  return permit_parameter(to, operation, kind, value.as<capnp::DynamicStruct>().get(field.c_str()),
                          path.substr(std::min(field.size() + 1, path.size())));
}

result<void> permit_call(const api::front& to, const capnp::InterfaceSchema::Method& method,
                         const std::string& group, untyped_call& call) {
  const auto* row = find_call(method);
  if (row == nullptr || (row->operation.topic && row->topics.empty()))
    return {ec::denied, "this call needs the cluster's secret"};
  const auto& operation = row->operation;
  const auto permit_at = [&](resource_kind kind, std::string_view path) -> result<void> {
    if (!operation.on(kind)) return {};
    if (path == own_group) return api::permit(to, operation, kind, group);
    if (path == unnamed) return api::permit_some(to, operation, kind);
    return permit_parameter(to, operation, kind,
                            call.getParams().getAs<capnp::DynamicStruct>(method.getParamType()), path);
  };
  PESSOA_CHECK(api::permit(to, operation, resource_kind::cluster));
  PESSOA_CHECK(permit_at(resource_kind::transactional_id, row->transactional_id));
  PESSOA_CHECK(permit_at(resource_kind::group, row->group));
  for (const auto path : row->topics)
    PESSOA_CHECK(permit_at(resource_kind::topic, path));
  return {};
}

} // namespace

bool admit_call(rpc_caller& caller, const capnp::InterfaceSchema& interface, uint16_t method,
                const std::string& group, untyped_call& call) {
  if (method >= interface.getMethods().size()) return true; // it is answered as not implemented
  const auto called = interface.getMethods()[method];
  const auto login = caller.to.admit_request();
  const auto allowed = login ? permit_call(caller.to, called, group, call) : login;
  if (allowed) return true;
  wire::write_error(
      allowed.error(),
      call.getResults().initAs<capnp::DynamicStruct>(called.getResultType()).init("error").as<wire::Error>());
  if (!login) caller.connection->close(allowed.error());
  return false;
}

} // namespace pessoa::node

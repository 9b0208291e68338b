#include "node/rpc/call_rights.hpp"

#include "node/rpc/requests.hpp"
#include "schema/wire/convert.hpp"

#include <capnp/dynamic.h>

namespace pessoa::node {

namespace {

struct needed_right {
  enum class scope : uint8_t { parameter, cluster, own_group, some, all };
  access_operation operation;
  resource_kind kind;
  scope where;
  std::string_view path = {}; // of a parameter with a name or a topic's id; each entry of a list counts
};

using rights_table = std::map<std::string_view, std::vector<needed_right>>; // by "Interface.method"

rights_table make_rights_table() {
  using enum access_operation;
  using scope = needed_right::scope;
  const auto topic = [](access_operation operation, std::string_view path) {
    return needed_right{operation, resource_kind::topic, scope::parameter, path};
  };
  const auto group = [](access_operation operation, std::string_view path = "group") {
    return needed_right{operation, resource_kind::group, scope::parameter, path};
  };
  const auto transaction = [](access_operation operation) {
    return needed_right{operation, resource_kind::transactional_id, scope::parameter, "transactionalId"};
  };
  const needed_right sees_cluster{describe, resource_kind::cluster, scope::cluster},
      alters_cluster{alter, resource_kind::cluster, scope::cluster},
      member{read, resource_kind::group, scope::own_group};
  // For calls that the front decides, and for lists, which leave out what is hidden.
  const std::vector<needed_right> by_front, filtered, login_only;
  return {
      {"Session.admin", login_only},
      {"Session.producer", by_front},
      {"Session.consumer", login_only},
      {"Session.metadata", filtered},
      {"Session.joinGroup",
       {group(read, "request.group"), topic(describe, "request.topics"), topic(describe, "request.bundles")}},
      {"Session.initTransactions", {transaction(write)}},
      {"Session.sendOffsets",
       {{write, resource_kind::transactional_id, scope::some}, group(read), topic(read, "offsets")}},
      {"Session.endTransaction", {transaction(write)}},
      {"Session.stableOffsets", {group(describe), topic(describe, "partitions.topic")}},
      {"GroupMembership.heartbeat", {member}},
      {"GroupMembership.commit", {member, topic(read, "offsets")}},
      {"GroupMembership.subscribe", {member, topic(describe, "topics")}},
      {"GroupMembership.leave", login_only},
      {"Producer.produce", by_front},
      {"Producer.produceRecords", by_front},
      {"Producer.produceMany", by_front},
      {"Consumer.fetch", {topic(read, "request.position.topic")}},
      {"Consumer.offset", {topic(describe, "request.topic")}},
      {"Consumer.fetchRecords", {topic(read, "request.position.topic")}},
      {"Consumer.fetchMany", by_front},
      {"Admin.createTopic", by_front},
      {"Admin.deleteTopic", by_front},
      {"Admin.alterTopic", by_front},
      {"Admin.describeTopic", {topic(describe, "name")}},
      {"Admin.cluster", login_only},
      {"Admin.health", {sees_cluster}},
      // The front decides it too, but a forwarded call reaches the leader's front as that of a node.
      {"Admin.deleteRecords", {topic(remove, "topic")}},
      {"Admin.listGroups", filtered},
      {"Admin.describeGroup", {group(describe)}},
      {"Admin.deleteGroup", {group(remove)}},
      {"Admin.seekGroup", {group(read), topic(read, "offsets")}},
      {"Admin.acknowledgeRecovery", by_front},
      {"Admin.verifyPartition", {sees_cluster, topic(read, "topic")}},
      {"Admin.verifyReplica", {sees_cluster, topic(read, "topic")}},
      {"Admin.events", {sees_cluster}},
      {"Admin.actors", {sees_cluster}},
      {"Admin.deleteGroupOffsets", {group(remove), topic(read, "topic")}},
      {"Admin.replicaStatuses", {sees_cluster}},
      {"Admin.moves", {sees_cluster}},
      {"Admin.movePartition", by_front},
      {"Admin.configureMoves", by_front},
      {"Admin.electLeader", by_front},
      {"Admin.canStop", by_front},
      {"Admin.drainNode", by_front},
      {"Admin.removeNodes", by_front},
      {"Admin.beginRestore", by_front},
      {"Admin.restoreBatches", {alters_cluster, topic(write, "topic")}},
      {"Admin.finishRestore", by_front},
      {"Admin.listTransactions", {{describe, resource_kind::transactional_id, scope::all}}},
      {"Admin.describeTransaction", {transaction(describe)}},
      {"Admin.abortTransaction", {transaction(write)}},
      {"Admin.access", {sees_cluster}},
      {"Admin.changeAccess", by_front},
      {"Admin.exportAccess", by_front},
      {"Admin.changeHold", by_front},
      {"Admin.pauseCommits", by_front},
      {"Admin.resumeCommits", by_front},
      {"Admin.listGroupOffsets", by_front},
      {"Admin.cutPartition", by_front},
      {"Admin.checkAccess", {sees_cluster}},
      {"Admin.securityStatus", {sees_cluster}},
      {"Admin.quotas", {{describe_configs, resource_kind::cluster, scope::cluster}}},
  };
}

const std::vector<needed_right>* rights_of(const capnp::InterfaceSchema::Method& method) {
  static const auto table = make_rights_table();
  const auto found = table.find(std::string{method.getContainingInterface().getShortDisplayName().cStr()}
                                + '.' + method.getProto().getName().cStr());
  return found == table.end() ? nullptr : &found->second;
}

result<void> permit_parameter(const api::front& to, const needed_right& right,
                              const capnp::DynamicValue::Reader& value, std::string_view path) {
  if (value.getType() == capnp::DynamicValue::LIST) {
    for (const auto entry : value.as<capnp::DynamicList>())
      PESSOA_CHECK(permit_parameter(to, right, entry, path));
    return {};
  }
  if (value.getType() == capnp::DynamicValue::TEXT)
    return to.permit(right.operation, right.kind, text_of(value.as<capnp::Text>()));
  if (value.as<capnp::DynamicStruct>().getSchema()
      == capnp::Schema::from<wire::GroupPosition>()) { // its id wins over its name
    const auto position = value.as<wire::GroupPosition>();
    const auto id = wire::read<topic_id>(position.getTopicId());
    return id.is_nil() ? to.permit(right.operation, right.kind, text_of(position.getAt().getTopic()))
                       : to.permit(right.operation, id);
  }
  if (path.empty()) return to.permit(right.operation, wire::read<topic_id>(value.as<wire::Uuid>()));
  const std::string field{path.substr(0, path.find('.'))};
  return permit_parameter(to, right, value.as<capnp::DynamicStruct>().get(field.c_str()),
                          path.substr(std::min(field.size() + 1, path.size())));
}

result<void> permit_call(const api::front& to, const capnp::InterfaceSchema::Method& method,
                         const std::string& group, untyped_call& call) {
  using scope = needed_right::scope;
  const auto* rights = rights_of(method);
  if (rights == nullptr) return {ec::denied, "this call needs the cluster's secret"};
  for (const auto& right : *rights)
    PESSOA_CHECK(
        right.where == scope::parameter ? permit_parameter(
            to, right, call.getParams().getAs<capnp::DynamicStruct>(method.getParamType()), right.path)
        : right.where == scope::some ? to.permit_some(right.operation, right.kind)
        : right.where == scope::all  ? to.permit_all(right.operation, right.kind)
                                     : to.permit(right.operation, right.kind,
                                                right.where == scope::cluster ? cluster_resource : group));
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

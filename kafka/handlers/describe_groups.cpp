// DescribeGroups: groups with their members, each as its coordinator sees it.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

void describe(const exchange&, const protocol::group_description& known,
              describe_groups_response::group& out) {
  out.group_state = known.state;
  out.protocol_type = known.protocol_type;
  out.protocol_data = known.protocol;
  for (auto& member : known.members) {
    auto& told = out.members.emplace_back();
    told.member_id = member.id;
    told.group_instance_id = member.instance;
    told.client_id = member.client_id;
    told.client_host = member.client_host;
    told.member_metadata = payload{bytes::copy(as_bytes(member.metadata))};
    told.member_assignment = payload{bytes::copy(as_bytes(member.assignment))};
  }
}

} // namespace

template <>
kj::Promise<answer> describe_groups_handler::handle(exchange x, describe_groups_request asked) {
  return describe_each<describe_groups_response>(std::move(x), std::move(asked.groups),
                                                 asked.include_authorized_operations, describe);
}

} // namespace pessoa::kafka

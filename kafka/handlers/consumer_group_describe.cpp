// ConsumerGroupDescribe: groups whose coordinator assigns. For others clients ask DescribeGroups when they hear that it is not one.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

void describe(const exchange& x, const protocol::group_description& known,
              consumer_group_describe_response::group& out) {
  if (known.state == "Dead" || known.type != protocol::group_type::reconciled) {
    out.error_code = +protocol::group_error::group_id_not_found;
    out.error_message = "there is no group " + out.group_id + " of this protocol";
    return;
  }
  auto routes = x.to().routes();
  const auto is_hidden = [&](const partition_key& key) {
    const auto* topic = routes->find(key.topic);
    return topic != nullptr && !x.sees_topic(topic->name);
  };
  if (std::ranges::any_of(known.members, [&](const auto& member) {
        return std::ranges::any_of(member.owned, is_hidden) || std::ranges::any_of(member.target, is_hidden);
      })) {
    out.error_code = x.number_of(ec::topic_denied);
    out.error_message = "the group reads a topic that this user may not describe";
    return;
  }
  out.group_state = known.state;
  out.group_epoch = out.assignment_epoch = known.generation;
  out.assignor_name = known.protocol;
  for (auto& member : known.members) {
    auto& told = out.members.emplace_back();
    told.member_id = member.id;
    told.instance_id = member.instance;
    told.rack_id = member.rack;
    told.member_epoch = member.epoch;
    told.client_id = member.client_id;
    told.client_host = member.client_host;
    told.subscribed_topic_names = member.topics;
    told.subscribed_topic_regex = member.pattern;
    write_named_partitions(*routes, member.owned, told.assignment);
    write_named_partitions(*routes, member.target, told.target_assignment);
    told.member_type = member.is_classic ? 0 : 1;
  }
}

} // namespace

template <>
kj::Promise<answer> consumer_group_describe_handler::handle(exchange x,
                                                            consumer_group_describe_request asked) {
  return describe_each<consumer_group_describe_response>(std::move(x), std::move(asked.group_ids),
                                                         asked.include_authorized_operations, describe);
}

} // namespace pessoa::kafka

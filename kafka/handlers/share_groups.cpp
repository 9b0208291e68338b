// ShareGroupHeartbeat and ShareGroupDescribe: the members of a queue.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

answer finish_share_heartbeat(const exchange& x, const result<protocol::group_answer>& done) {
  share_group_heartbeat_response out;
  if (!done) {
    out.error_code = x.number_of(done.error().code);
    out.error_message = client_text(done.error());
    return reply(x, out);
  }
  const auto& heard = std::get<protocol::consumer_group_heard>(*done);
  out.error_code = +heard.error;
  if (out.error_code != 0) out.error_message = heard.reason;
  out.member_id = heard.member;
  out.member_epoch = heard.epoch;
  out.heartbeat_interval_ms = static_cast<int32_t>(heard.interval / std::chrono::milliseconds{1});
  if (!heard.assignment) return reply(x, out);
  auto& topics = out.assignment.emplace().topic_partitions;
  for (const auto& partition : *heard.assignment) {
    if (topics.empty() || topics.back().topic_id != partition.topic)
      topics.emplace_back().topic_id = partition.topic;
    topics.back().partitions.push_back(partition.index.value());
  }
  return reply(x, out);
}

void describe_share_group(const exchange& x, const protocol::group_description& known,
                          share_group_describe_response::group& out) {
  if (known.type != protocol::group_type::share) {
    out.error_code = +protocol::group_error::group_id_not_found;
    out.error_message = "there is no share group " + out.group_id;
    return;
  }
  const auto is_visible = [&](const auto& member) {
    return std::ranges::all_of(member.topics, [&](const std::string& topic) { return x.sees_topic(topic); });
  };
  if (!std::ranges::all_of(known.members, is_visible)) {
    out.error_code = x.number_of(ec::topic_denied);
    out.error_message = "the group reads a topic that this user may not describe";
    return;
  }
  out.group_state = known.state;
  out.group_epoch = out.assignment_epoch = known.generation;
  out.assignor_name = known.protocol;
  const auto routes = x.to().routes();
  for (const auto& member : known.members) {
    auto& told = out.members.emplace_back();
    told.member_id = member.id;
    told.rack_id = member.rack;
    told.member_epoch = member.epoch;
    told.client_id = member.client_id;
    told.client_host = member.client_host;
    told.subscribed_topic_names = member.topics;
    write_named_partitions(*routes, member.owned, told.assignment);
  }
}

} // namespace

template <>
kj::Promise<answer> share_group_heartbeat_handler::handle(exchange x, share_group_heartbeat_request asked) {
  auto allowed = api::permit(x.to(), api::rights::join_group, resource_kind::group, asked.group_id);
  if (asked.subscribed_topic_names)
    for (const auto& name : *asked.subscribed_topic_names)
      if (allowed) allowed = api::permit(x.to(), api::rights::join_group, resource_kind::topic, name);
  if (!allowed) return finish_share_heartbeat(x, allowed.error());
  protocol::share_heartbeat beat{std::move(asked.member_id), asked.member_epoch, std::move(asked.rack_id),
                                 std::move(asked.subscribed_topic_names)};
  x.frame = {};
  return x.to()
      .ask_group(asked.group_id, protocol::share_request{asked.group_id, std::move(beat)})
      .then([x](const result<protocol::group_answer>& done) { return finish_share_heartbeat(x, done); });
}

template <>
kj::Promise<answer> share_group_describe_handler::handle(exchange x, share_group_describe_request asked) {
  return describe_each<share_group_describe_response>(
      std::move(x), std::move(asked.group_ids), asked.include_authorized_operations, describe_share_group);
}

} // namespace pessoa::kafka

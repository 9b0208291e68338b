// ConsumerGroupHeartbeat: a member to which the coordinator assigns lives, and hears what it may read.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

using heard = protocol::consumer_group_heard;

answer finish(const exchange& x, const group_reply<heard>& done) {
  consumer_group_heartbeat_response out;
  out.error_code = done.number;
  if (!done.got) return reply(x, out);
  out.error_code = +done.got->error;
  if (out.error_code != 0) out.error_message = done.got->reason;
  out.member_id = done.got->member;
  out.member_epoch = done.got->epoch;
  out.heartbeat_interval_ms = static_cast<int32_t>(done.got->interval / std::chrono::milliseconds{1});
  if (done.got->assignment) {
    auto& topics = out.assignment.emplace().topic_partitions;
    for (auto& partition : *done.got->assignment) {
      if (topics.empty() || topics.back().topic_id != partition.topic)
        topics.emplace_back().topic_id = partition.topic;
      topics.back().partitions.push_back(partition.index.value());
    }
  }
  return reply(x, out);
}

// The coordinator matches a pattern against all topics, without knowing who asks.
result<void> permit_subscription(const api::front& to, const consumer_group_heartbeat_request& asked) {
  PESSOA_CHECK(api::permit(to, api::rights::join_group, resource_kind::group, asked.group_id));
  if (asked.subscribed_topic_names)
    for (const auto& name : *asked.subscribed_topic_names)
      PESSOA_CHECK(api::permit(to, api::rights::join_group, resource_kind::topic, name));
  return asked.subscribed_topic_regex.value_or("").empty()
             ? result<void>{}
             : api::permit_all(to, api::rights::join_group, resource_kind::topic);
}

} // namespace

template <>
kj::Promise<answer> consumer_group_heartbeat_handler::handle(exchange x,
                                                             consumer_group_heartbeat_request asked) {
  if (const auto allowed = permit_subscription(x.to(), asked); !allowed) {
    consumer_group_heartbeat_response out;
    out.error_code = x.number_of(allowed.error().code);
    out.error_message = client_text(allowed.error());
    return reply(x, out);
  }
  protocol::consumer_group_heartbeat request;
  request.group = asked.group_id;
  request.who = {std::move(asked.member_id), std::move(asked.instance_id)};
  request.epoch = asked.member_epoch;
  request.rack = std::move(asked.rack_id);
  if (asked.rebalance_timeout_ms >= 0)
    request.rebalance_timeout = std::chrono::milliseconds{asked.rebalance_timeout_ms};
  request.topics = std::move(asked.subscribed_topic_names);
  request.pattern = std::move(asked.subscribed_topic_regex);
  request.assignor = std::move(asked.server_assignor);
  if (asked.topic_partitions) {
    auto& owned = request.owned.emplace();
    for (auto& topic : *asked.topic_partitions)
      for (auto index : topic.partitions)
        owned.insert({topic.topic_id, partition_id{index}});
    if (auto checked = check_partition_count(owned.size()); !checked) return closing(checked.error());
  }
  x.frame = {};
  return ask_group<heard>(std::move(x), asked.group_id, std::move(request), finish);
}

} // namespace pessoa::kafka

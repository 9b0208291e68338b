// JoinGroup: a member enters its group, or comes back to it. Answered when all are there (protocol/group).
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

namespace {

constexpr int16_t first_with_rebalance_timeout = 1, first_with_id_first = 4, first_with_null_protocol = 7,
                  first_with_skip = 9;

answer finish(const exchange& x, group_reply<protocol::group_joined> done) {
  join_group_response out;
  auto joined = done.got.value_or(protocol::group_joined{});
  out.error_code = done.got ? +joined.error : done.number;
  out.generation_id = joined.generation;
  if (out.error_code == 0) out.protocol_type = joined.protocol_type;
  out.protocol_name = joined.protocol;
  if (out.error_code != 0 && x.version >= first_with_null_protocol) out.protocol_name.reset();
  out.leader = joined.leader;
  out.skip_assignment = joined.skip_assign;
  out.member_id = joined.member;
  for (auto& member : joined.members) {
    auto& entry = out.members.emplace_back();
    entry.member_id = member.member;
    entry.group_instance_id = member.instance;
    entry.metadata = payload{bytes::copy(as_bytes(member.metadata))};
  }
  return reply(x, out);
}

} // namespace

template <>
kj::Promise<answer> join_group_handler::handle(exchange x, join_group_request asked) {
  protocol::join_group request;
  request.group = asked.group_id;
  request.who = {std::move(asked.member_id), std::move(asked.group_instance_id)};
  request.session_timeout = std::chrono::milliseconds{asked.session_timeout_ms};
  // Version 0 has no rebalance timeout: the session timeout is used.
  auto rebalance_ms =
      x.version >= first_with_rebalance_timeout ? asked.rebalance_timeout_ms : asked.session_timeout_ms;
  request.rebalance_timeout = std::chrono::milliseconds{rebalance_ms};
  request.protocol_type = std::move(asked.protocol_type);
  // Copied: a group lives longer than a request's memory.
  for (auto& protocol : asked.protocols)
    request.protocols.push_back({std::move(protocol.name), std::string{as_text(protocol.metadata.view())}});
  request.id_first = x.version >= first_with_id_first;
  request.may_skip_assign = x.version >= first_with_skip;
  x.frame = {};
  return ask_group<protocol::group_joined>(std::move(x), asked.group_id, std::move(request), finish);
}

} // namespace pessoa::kafka

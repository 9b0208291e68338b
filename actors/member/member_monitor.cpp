#include "actors/member/member_monitor.hpp"

namespace pessoa::actors {

namespace {

// Of one connection in one group. The loss of further ones is noticed when their session expires.
constexpr size_t member_ids_max = 100;

struct member_request {
  const std::string& group;
  const std::string& member; // empty before the first join is answered
  bool may_park;
};

member_request inspect_request(const protocol::group_request& request) {
  if (const auto* join = std::get_if<protocol::join_group>(&request))
    return {join->group, join->who.member, true};
  if (const auto* sync = std::get_if<protocol::sync_group>(&request))
    return {sync->group, sync->who.member, true};
  if (const auto* beat = std::get_if<protocol::group_heartbeat>(&request))
    return {beat->group, beat->who.member, false};
  const auto& beat = std::get<protocol::consumer_group_heartbeat>(request);
  return {beat.group, beat.who.member, false};
}

} // namespace

bool member_monitor::add(const group_command& command, protocol::group_coordinator& groups) {
  const auto request = inspect_request(command.what);
  auto [at, is_new] = connections_.try_emplace(command.member.id());
  auto& known = at->second;
  if (is_new) {
    known.group = request.group;
    known.number = command.connection;
    if (command.native) native_.emplace(std::pair{known.group, at->first}, command.member);
  }
  if (request.may_park) known.parked.insert(command.id);
  // In Kafka's classic protocol a session does not depend on a connection.
  const bool has_grace =
      command.native || std::holds_alternative<protocol::consumer_group_heartbeat>(command.what);
  if (!has_grace || request.member.empty()) return is_new;
  if (known.member_ids.size() < member_ids_max) known.member_ids.insert(request.member);
  if (command.native && known.member_ids.contains(request.member))
    groups.attach(known.group, request.member, known.number);
  return is_new;
}

void member_monitor::answered(const group_command& command) {
  if (command.member == nullptr) return;
  if (auto found = connections_.find(command.member.id()); found != connections_.end())
    found->second.parked.erase(command.id);
}

std::set<protocol::request_id>
member_monitor::on_down(const caf::down_msg& down, protocol::group_coordinator* groups, const clock& time) {
  auto ended = connections_.extract(down.source.id());
  PESSOA_ASSERT(!ended.empty(), down.source.id());
  auto& lost = ended.mapped();
  native_.erase({lost.group, ended.key()});
  if (groups == nullptr) return {};
  for (auto id : lost.parked)
    groups->abandon(id, lost.group, time.now(), time.wall());
  for (const auto& member : lost.member_ids)
    groups->lose_connection(lost.group, member, lost.number, time.now());
  return std::move(lost.parked);
}

} // namespace pessoa::actors

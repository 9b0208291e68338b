#include "client/core/replica_choice.hpp"

namespace pessoa::client {

fetch_target replica_choice::target(instant now) const {
  if (needs_leader_) return {};
  return {now < lease_end_ ? follower_ : std::nullopt, now >= leader_until_};
}

void replica_choice::redirected(int32_t follower, instant now) {
  follower_ = follower;
  lease_end_ = now + lease;
  if (!connect_until_) connect_until_ = now + connect_max;
}

void replica_choice::follower_failed(instant now) {
  follower_.reset();
  leader_until_ = now + leader_time;
}

bool replica_choice::awaits_connection(instant now) {
  if (connect_until_ && now < *connect_until_) return true;
  follower_failed(now);
  return false;
}

} // namespace pessoa::client

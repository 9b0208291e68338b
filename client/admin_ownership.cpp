// The calls of an admin that change a topic's owner and isolation.
#include "client/cluster_state.hpp"
#include "client/rpc/column_calls.hpp"
#include "pessoa/admin.hpp"

namespace pessoa::client {

namespace {

result<void> change_ownership_of(const cluster& on, std::string_view topic, ownership_action what,
                                 const std::string& owner = {}) {
  PESSOA_TRY(const auto known, on.topic(topic));
  PESSOA_CHECK(on.internals()->wait<bool>(
      [known, what, owner](engine& core) { return change_ownership(core, known, what, owner); }));
  return {};
}

} // namespace

result<void> admin::set_owner(std::string_view topic, const std::string& owner) const {
  return change_ownership_of(cluster_, topic, ownership_action::hand_over, owner);
}

result<void> admin::set_committed_only(std::string_view topic, bool committed_only) const {
  return change_ownership_of(
      cluster_, topic, committed_only ? ownership_action::serve_committed : ownership_action::serve_as_asked);
}

} // namespace pessoa::client

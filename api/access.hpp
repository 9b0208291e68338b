// What one connection may do: the cluster's rules, with a cache that lasts until they change.
#pragma once

#include "api/caller.hpp"
#include "protocol/access/decision.hpp"
#include "schema/seams/clock.hpp"

#include <memory>

namespace pessoa::api {

class access_guard {
public:
  using state_ptr = std::shared_ptr<const protocol::access_state>;
  struct verdict {
    protocol::access_decision decision;
    std::optional<instant> recorded_at = {}; // of a denial
  };

  // Valid until the next call. The login is not checked.
  verdict& decide(const state_ptr& state, const caller& who, access_operation operation, resource_kind kind,
                  std::string_view name);
  void forget() { state_ = nullptr; }

private:
  state_ptr state_;
  std::map<std::tuple<access_operation, resource_kind, std::string>, verdict, std::less<>> verdicts_;
};

// Whether the caller has logged in as far as it must, and its password or token still holds. Errors: denied; disconnected, for a token.
result<void> check_valid_login(const protocol::access_state& state, const caller& who, const clock& time);
// Without the port.
std::string_view host_of(const caller& who);
protocol::access_question question_of(const caller& who, access_operation operation, resource_kind kind,
                                      std::string_view name = {});
// "User:app lacks the right 'write' on WHAT"
error denial(const caller& who, access_operation operation, resource_kind kind, const std::string& what);
// For logs.
std::string describe_access_change(const access_changed& change);

} // namespace pessoa::api

// What one connection may do: the cluster's rules, with a cache that lasts until they change.
#pragma once

#include "api/caller.hpp"
#include "protocol/access/decision.hpp"
#include "schema/seams/log_sink.hpp"

#include <memory>

namespace pessoa::api {

class access_guard {
public:
  using state_ptr = std::shared_ptr<const protocol::access_state>;

  // A denial is logged once for each resource, unless `log` is null. Errors: topic_denied, group_denied, transactional_id_denied, denied.
  result<void> check(const state_ptr& state, const caller& who, access_operation operation,
                     resource_kind kind, std::string_view name, log_sink* log);
  void forget() { state_ = nullptr; }

private:
  struct verdict {
    bool allowed = false, is_logged = false;
  };
  state_ptr state_;
  std::map<std::tuple<access_operation, resource_kind, std::string>, verdict, std::less<>> verdicts_;
};

// Whether the caller has logged in as far as it must, and its password still is the user's.
bool has_valid_login(const protocol::access_state& state, const caller& who);
protocol::access_question question_of(const caller& who, access_operation operation, resource_kind kind,
                                      std::string_view name = {});
// "User:app lacks the right 'write' on WHAT"
error denial(const caller& who, access_operation operation, resource_kind kind, const std::string& what);

} // namespace pessoa::api

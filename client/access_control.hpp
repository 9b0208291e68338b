// The requests behind pessoa/access.hpp and the commands `pessoa user`, `acl`, `quota` and `security`, with the records of the
// metadata log. Not installed. All block. Errors: those of pessoa/admin.hpp, and denied.
#pragma once

#include "pessoa/access.hpp"
#include "schema/access/security_status.hpp"

namespace pessoa::client {

struct access_listing {
  std::vector<user_change> users; // of their verifiers, only the iterations
  std::vector<access_rule> rules;
  std::string authorities; // in PEM; empty if the nodes show the operator's certificate
};

class access_control {
public:
  explicit access_control(cluster on) : cluster_(std::move(on)) {}

  [[nodiscard]] result<access_listing> list() const;
  // Error also: invalid_argument, for a user, rule or quota that can match nothing.
  [[nodiscard]] result<void> change(const access_changed& change) const;
  // Stores entries of a backup as they are, whether they can match or not.
  [[nodiscard]] result<void> store(const access_changed& change) const;
  // `question.host` is the caller's address.
  [[nodiscard]] result<access_verdict> check(const access_rule& question) const;
  [[nodiscard]] result<std::vector<quota_change>> quotas() const;
  [[nodiscard]] result<std::vector<node_security_status>> status() const;

private:
  cluster cluster_;
};

} // namespace pessoa::client

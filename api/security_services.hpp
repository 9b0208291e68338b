// The services of a secured node for the front: logins, the mode and the audit log.
#pragma once

#include "actors/responder.hpp"
#include "api/caller.hpp"
#include "protocol/access/bearer_token.hpp"
#include "schema/access/security_status.hpp"

#include <functional>

namespace pessoa::api {

struct audit_event {
  enum class verdict : uint8_t {
    allowed,
    denied,
    tolerated
  }; // tolerated: served, because the cluster is permissive

  std::string_view kind; // a literal: "login", "access", "connection" or "join"
  verdict outcome = verdict::allowed;
  std::string operation = {}, resource = {};
  std::string reason = {}; // of a refusal
  std::string rule = {};   // that has decided
};

// For any thread.
class security_services {
public:
  virtual ~security_services() = default;
  virtual std::string nonce() = 0;       // random, and printable
  virtual std::string decoy_key() = 0;   // secret, and alike on all nodes
  virtual std::string authorities() = 0; // that a client must trust, in PEM; may be empty
  // Null: tokens log nobody in.
  virtual std::shared_ptr<const protocol::token_policy> token_policy() = 0;
  // On another thread. It is dropped if too many wait.
  virtual void run_costly(std::function<void()> work) = 0;

  [[nodiscard]] virtual bool is_enforcing() const = 0;
  // Never waits for the disk.
  virtual void audit(const caller& who, const audit_event& event) = 0;
  // Likewise. `synced` is answered when the line is on the disk, or with the reason why it is not.
  virtual void audit_change(const caller& who, const std::string& action,
                            actors::responder_ptr<bool> synced) = 0;
  // With the most recent callers of the events that were tolerated.
  virtual node_security_status status(int32_t self) = 0;
};

} // namespace pessoa::api

// The secret, certificates and token keys of a running node. Their files are read again every 5 s; new connections get what has changed.
#pragma once

#include "api/front.hpp"
#include "node/settings/settings.hpp"
#include "schema/seams/transport_security.hpp"

namespace pessoa::node {

class node_security : public api::security_services {
public:
  [[nodiscard]] virtual std::shared_ptr<transport_security> transport() const = 0;
  // Of the certificate that clients are shown, in seconds since 1970.
  virtual int64_t certificate_expiry() = 0;
  // It enforces until it is told otherwise.
  virtual void set_enforcing(bool enforcing) = 0;
  // Since a caller was last tolerated; duration::max() if none ever was.
  virtual duration quiet_for() = 0;
  // For status(): protocol::enforcement_watch::time_left().
  virtual void note_time_to_enforce(std::optional<duration> left) = 0;
  // Earlier events are not recorded. Once. Error: invalid_config.
  virtual result<void> begin_audit_log() = 0;
  // Ends its threads. Before the loops end, to which they answer.
  virtual void stop() = 0;
};

// Requires: settings.is_secured(). `founds`: a missing secret file is written. `log` outlives the result. Error: invalid_config.
result<std::shared_ptr<node_security>> load_node_security(const node_settings& settings, bool founds,
                                                          log_sink& log);

} // namespace pessoa::node

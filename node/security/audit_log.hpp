// The audit log: a JSON line for each event, written by a thread of its own. docs/reference/access-rights.md has the fields.
//
// Equal events within 10 s are one line at once, and one more with the number of repeats. When the disk cannot keep up or is
// full, events are dropped, and a line says how many. Changes are never merged, have disk space reserved, and are synced.
#pragma once

#include "api/security_services.hpp"
#include "schema/seams/log_sink.hpp"

namespace pessoa::node {

class audit_log {
public:
  // Writes what is pending.
  virtual ~audit_log() = default;
  // For any thread.
  virtual void record(const api::caller& who, const api::audit_event& event) = 0;
  // Likewise; as security_services::audit_change().
  virtual void record_change(const api::caller& who, const std::string& action,
                             actors::responder_ptr<bool> synced) = 0;
  // Drops the responders, now and from now on. Lines are still written.
  virtual void stop_answering() = 0;
};

// `log` outlives the result. Error: invalid_config.
result<std::unique_ptr<audit_log>> open_audit_log(const std::string& path, log_sink& log);

} // namespace pessoa::node

// The audit log: a JSON line for each event, written by a thread of its own. docs/reference/access-rights.md has the fields.
//
// Equal events within 10 s are one line at once, and one more with the number of repeats. Changes are never merged. When the disk
// cannot keep up, events are dropped, and a line says how many.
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
};

// `log` outlives the result. Error: invalid_config.
result<std::unique_ptr<audit_log>> open_audit_log(const std::string& path, log_sink& log);

} // namespace pessoa::node

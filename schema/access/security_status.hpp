// A node's security mode, and the callers that it serves only because it is permissive.
#pragma once

#include "schema/access/access_records.hpp"

namespace pessoa {

// A caller that a permissive node has served, and an enforcing one would refuse.
struct tolerated_caller {
  std::string principal, host, listener, client_id, reason;
  int64_t age_ms = 0; // of its last request, within a second
};

struct node_security_status {
  int32_t node = -1;
  security_mode mode = security_mode::none;
  bool answered = false; // else the mode is that of its last start, and its callers are unknown
  std::vector<tolerated_caller> tolerated = {};
  int64_t enforce_after_ms = 0; // the node's setting
  int64_t enforces_in_ms = -1;  // as far as this node goes, unless it tolerates a caller; -1: not by itself
};

// The beginning of health's note.
inline constexpr std::string_view permissive_note = "the cluster has a secret, but is permissive";

} // namespace pessoa

// A permissive cluster enforces by itself once no node has served, for a whole wait, a caller that enforcing would refuse.
//
// Each node watches its own callers, and reports to the controller while its wait is over. The controller remembers a report
// only for a moment, so a new controller needs no history. A node that restarts has forgotten its callers, and waits anew; when
// one is lost or removed, all others do.
//
// A stranger looks like a forgotten client, so the wait has a limit. A controller that has watched that long needs no reports.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <set>

namespace pessoa::protocol {

// The cluster is permissive without a user's choice, and all its nodes have the secret and can watch.
[[nodiscard]] bool awaits_enforcement(const metadata_image& image);

class enforcement_watch {
public:
  static constexpr duration look_interval = std::chrono::milliseconds{500};
  // Callers prolong the wait by at most this.
  static constexpr duration extension_max = std::chrono::weeks{1};

  explicit enforcement_watch(duration wait = {}) : wait_(wait) {}

  // On every node, once an interval. `quiet_for`: since it last tolerated a caller, or began to serve.
  void look(const metadata_image& image, duration quiet_for, instant now);
  // Of this node's wait, at the last look. Zero: it reports. Nullopt: the cluster does not await enforcement.
  [[nodiscard]] std::optional<duration> time_left() const;

  // On the controller.
  void note_report(node_id node, uint64_t process, instant now) { reports_[node] = {process, now}; }
  // The record that enforces, or none. Requires: look() has just seen this image.
  [[nodiscard]] metadata_records decide(const metadata_image& image, node_id self, instant now) const;

private:
  struct report {
    uint64_t process = 0;
    instant heard_at;
  };

  [[nodiscard]] duration time_to_limit() const;

  duration wait_;
  duration watched_{0}; // without a caller
  duration awaited_{0}; // in all
  std::optional<instant> looked_at_;
  std::set<node_id> witnesses_; // at the last look
  std::map<node_id, report> reports_;
};

} // namespace pessoa::protocol

// The controller's memory of load: the nodes' reports, for how long each node has been overloaded, and the recent moves.
//
// An overload counts only while every node is up and has reported, so a new controller waits as long as the first one did.
// docs/internals/protocols/load.md
#pragma once

#include "protocol/load/load_balance.hpp"

#include <deque>
#include <optional>

namespace pessoa::protocol {

class load_watch {
public:
  explicit load_watch(const load_settings& settings = {}) : settings_(settings) {}

  // On every node, so that the next controller knows them.
  void note_move(const moved_for_load& move);
  // The newest is the last. All that are held are among them.
  [[nodiscard]] const std::deque<moved_for_load>& moves() const { return moves_; }

  // -- while this node is the controller. `linked`: the nodes that it hears ---
  void forget_reports();
  // Ignores a report that is not about exactly one node.
  void note_report(load_report report, const metadata_image& image, const std::set<node_id>& linked,
                   instant now);
  // At most one proposal for each round of reports. Requires: the counts are balanced.
  [[nodiscard]] metadata_records balance(const metadata_image& image, const std::set<node_id>& linked,
                                         const std::set<node_id>& unreliable, instant now, timestamp wall);
  // The sums of the recent reports.
  [[nodiscard]] load_report describe(const metadata_image& image, instant now) const;

private:
  struct received_report {
    load_report report;
    instant at;
  };
  struct overload {
    instant since, last_seen;
  };
  using report_map = std::map<node_id, const load_report*>;

  [[nodiscard]] const load_report* find_recent(node_id node, instant now) const;
  // Of the nodes that share the load. Empty if one of them is down, or has not reported.
  [[nodiscard]] report_map complete_reports(const metadata_image& image, const std::set<node_id>& linked,
                                            instant now) const;
  [[nodiscard]] bool has_lasted(load_kind kind, node_id node) const;
  [[nodiscard]] metadata_records relieve_worst(const metadata_image& image, const load_view& view) const;
  void mark_too_heavy(const metadata_image& image, load_report& all) const;

  load_settings settings_;
  std::map<node_id, received_report> reports_;
  std::map<std::pair<load_kind, node_id>, overload> overloads_;
  instant looked_at_{}, next_plan_{};
  std::deque<moved_for_load> moves_;
};

} // namespace pessoa::protocol

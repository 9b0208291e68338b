// A readable account of a run: faults, starts and ends of processes, and the typed events of the nodes.
// It is no part of the trace's hash, and nothing in the run reads it.
#pragma once

#include "actors/events.hpp"
#include "simulations/world/timeline.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace pessoa::sim {

struct story_line {
  world_time at = 0;
  bool is_fault = false; // or its end
  std::string text;      // of an event: empty while the event's own description will do
  std::optional<actors::node_event> event = {};
  node_id recorded_by{-1};
};

class story_log {
public:
  void add(world_time now, std::string text, bool is_fault) {
    lines_.push_back({now, is_fault, std::move(text)});
  }
  // A metadata record that several nodes report is kept once.
  void add(world_time now, actors::node_event event, node_id recorded_by);
  // A client's write was acknowledged after the partition ("t1/0") had acknowledged none for `pause`. Worth a line
  // after a change of leader, and when the pause was long.
  void acknowledged(world_time now, const std::string& partition, world_time pause);

  [[nodiscard]] const std::vector<story_line>& lines() const { return lines_; }

private:
  std::vector<story_line> lines_;
  std::set<std::tuple<metadata_index, actors::event_kind, node_id>> records_;
  std::map<std::string, size_t> first_acks_; // by partition: the line that waits for the client's side
};

} // namespace pessoa::sim

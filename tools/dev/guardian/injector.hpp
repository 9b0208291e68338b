// The faults of a guardian, past and present. The behaviour of links and disks follows from all that are in force, so faults may
// overlap and end in any order. Never waits. Not thread-safe.
#pragma once

#include "tools/dev/faults/scenario.hpp"
#include "tools/dev/faults/targets.hpp"
#include "tools/dev/guardian/node_launcher.hpp"

namespace pessoa::dev {

class injector {
public:
  injector(node_launcher& nodes, std::string bucket) : nodes_(nodes), bucket_(std::move(bucket)) {}

  // Returns its id; they count from 1. Error: that of take_bucket_down().
  result<size_t> strike(const resolved_fault& what);
  // Does nothing if it has ended. Requires, like describe(): has(id).
  void end(size_t id);
  // Ends those whose time or count is used up.
  void expire();

  [[nodiscard]] bool has(size_t id) const { return id >= 1 && id <= faults_.size(); }
  [[nodiscard]] const std::set<size_t>& active() const { return active_; }
  [[nodiscard]] program::json describe(size_t id) const;
  // The ids of the nodes under a fault of one of these kinds.
  [[nodiscard]] std::set<int> nodes_under(std::initializer_list<fault_kind> kinds) const;

  // The nodes that a fault has left down, by id, each with the process that was struck. The caller starts and removes them.
  std::map<int, process>& due_starts() { return due_starts_; }

  // The times of timeline() count from now.
  void begin_timeline() { began_ = clock::now(); }
  // The faults so far, with the nodes and the lengths that they had.
  [[nodiscard]] std::vector<fault_step> timeline() const;

private:
  using clock = std::chrono::steady_clock;

  struct record : resolved_fault {
    clock::time_point began;
    std::optional<clock::time_point> ended = {};
    std::shared_ptr<ack_rule> acks = {};
    std::set<int> running = {}; // the ids of those nodes that ran when it began
    int64_t hits = 0;           // while it is in force, counted_for() is to be added
  };

  [[nodiscard]] int64_t counted_for(const record& of) const;
  void update_traffic();
  void update_disks(const record& changed);

  node_launcher& nodes_;
  const std::string bucket_;
  std::vector<record> faults_;
  std::set<size_t> active_;
  std::map<int, process> due_starts_;
  clock::time_point began_ = clock::now();
};

} // namespace pessoa::dev

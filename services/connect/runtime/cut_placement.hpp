// Which partitions of a stepping sink this worker runs, and in which steps.
//
// One worker must have all partitions of an owner. So the workers subscribe only to the topics without cuts, and, if there are
// others, to the state topic: its member runs those others. Unlike bundles, a subscription can change, and may differ between members.
#pragma once

#include "services/connect/runtime/cut_steps.hpp"

namespace pessoa::connect {

class cut_placement {
public:
  // Null: the partition is written by itself.
  using task_steps = std::map<client::topic_partition, std::shared_ptr<cut_steps>>;

  cut_placement(context& shared, std::shared_ptr<sink_share> share)
      : context_(shared), share_(std::move(share)), following_(follow_cuts()) {}
  cut_placement(const cut_placement&) = delete;
  cut_placement& operator=(const cut_placement&) = delete;
  ~cut_placement() = default;

  // Keeps the subscription up to date; the first one joins the group.
  void poll() { following_.poll(); }
  void take_up(const std::vector<client::group_position>& partitions);
  void give_up(const std::vector<client::topic_partition>& partitions);

  [[nodiscard]] const task_steps& tasks() const { return tasks_; }

private:
  routine<void> follow_cuts();
  void subscribe();
  void place();

  context& context_;
  std::shared_ptr<sink_share> share_;
  std::optional<partitions_by_owner> owners_;
  partition_set assigned_;
  task_steps tasks_;
  routine<void> following_;
};

} // namespace pessoa::connect

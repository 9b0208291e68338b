// The steps of a stepping sink through the tables of one owner. The tasks of all their partitions share this object.
//
// A step begins when a task has fetched something: the first task finds the newest cut, all write up to it, and the first commits.
// A task that leaves an open step rolls it back, and the others start again. docs/internals/protocols/cuts.md
#pragma once

#include "services/connect/runtime/sink_share.hpp"
#include "services/connect/runtime/staging.hpp"

namespace pessoa::connect {

class cut_steps final : public staging {
public:
  cut_steps(context& shared, std::shared_ptr<sink_share> share, std::string owner, partition_set partitions);

  [[nodiscard]] const std::string& owner() const { return gate_.owner(); }
  [[nodiscard]] cut_gate* gate() override { return &gate_; }
  [[nodiscard]] const partition_set& partitions() const { return partitions_; }

  // -- of one partition ---
  // With the committed offset, and before note_opened(). Returns the generation.
  uint64_t join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset);
  void leave(const client::topic_partition& at) override;
  void note_failure(const std::string& task) { failed_task_ = task; }

  // -- of all ---
  // Begins, extends or commits a step, if that is due. For the first partition's task, which must leave after an error.
  routine<void> advance();
  [[nodiscard]] bool is_committing() const { return is_committing_; }
  // Nothing has failed since all that could be stored was stored.
  [[nodiscard]] bool is_sound() const { return is_sound_; }
  [[nodiscard]] std::string describe_wait() const override;

private:
  [[nodiscard]] bool is_complete() const { return gate_.reader_count() == partitions_.size(); }
  [[nodiscard]] bool is_step_open() const { return gate_.has_cut() || is_committing_; }
  [[nodiscard]] bool fits_partitions(const client::table_cuts& cut) const;
  routine<std::optional<client::table_cuts>> find_cut();
  routine<void> aim_at_newest_cut();
  routine<void> commit();
  void note_soundness();
  error start_again(std::string why);

  std::shared_ptr<sink_share> share_;
  cut_gate
      gate_; // it has the readers of this generation, and the cut of the open step until its commit begins
  partition_set partitions_;
  bool is_committing_ = false, is_sound_ = false;
  std::string failed_task_;
};

} // namespace pessoa::connect

// The steps of a stepping sink through the tables of one owner. The tasks of all their partitions share this object.
//
// A step begins when a task has fetched something: the first task finds the newest cut, all write up to it, and the first commits.
// A task that leaves an open step rolls it back, and the others start again. docs/internals/protocols/cuts.md
#pragma once

#include "client/worker/cuts.hpp"
#include "services/connect/runtime/sink_share.hpp"
#include "services/connect/runtime/staging.hpp"

#include <map>
#include <set>

namespace pessoa::connect {

using partition_set = std::set<client::topic_partition>;
using partitions_by_owner = std::map<std::string, partition_set>;

// The partitions of those topics that have cuts, or are getting their first. It leaves out a topic that is missing or denied.
routine<partitions_by_owner> find_partitions_with_cuts(client::cluster_access& cluster,
                                                       std::vector<std::string> topics);

class cut_steps final : public staging {
public:
  struct reading {
    int64_t position =
        0; // of the first fetched record that is not gathered, or else behind all that is fetched
    bool holds_records = false;
    bool is_at_end = false;
  };

  cut_steps(context& shared, std::shared_ptr<sink_share> share, std::string owner, partition_set partitions);

  [[nodiscard]] const std::string& owner() const { return owner_; }
  [[nodiscard]] const partition_set& partitions() const { return partitions_; }

  // -- of one partition ---
  // With the committed offset, and before note_opened(). Returns the generation.
  uint64_t join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset);
  void leave(const client::topic_partition& at) override;
  // The records below it belong to the open step. None: nothing may be written now.
  [[nodiscard]] std::optional<int64_t> end_of(const client::topic_partition& at) const;
  void note_reading(const client::topic_partition& at, const reading& now) { readers_.at(at) = now; }
  void note_compaction() { has_met_compaction_ = true; }
  void note_failure(const std::string& task) { failed_task_ = task; }

  // -- of all ---
  // Begins, extends or commits a step, if that is due. For the first partition's task, which must leave after an error.
  routine<void> advance();
  [[nodiscard]] bool is_committing() const { return is_committing_; }
  // Nothing has failed since all that could be stored was stored.
  [[nodiscard]] bool is_sound() const { return is_sound_; }
  // For the status: why fetched records are not stored. Empty while steps follow each other.
  [[nodiscard]] std::string describe_wait() const;

private:
  [[nodiscard]] bool is_complete() const { return readers_.size() == partitions_.size(); }
  [[nodiscard]] bool is_short_of(const client::table_cuts& cut) const;
  [[nodiscard]] bool has_news() const;
  [[nodiscard]] bool fits_partitions(const client::table_cuts& cut) const;
  routine<std::optional<client::table_cuts>> find_cut();
  routine<void> aim_at_newest_cut();
  void await_later_cut(const client::table_cuts& newest);
  routine<void> commit();
  void note_soundness();
  error start_again(std::string why);

  std::shared_ptr<sink_share> share_;
  std::string owner_;
  partition_set partitions_;
  std::map<std::string, client::topic_info> topics_;
  std::map<client::topic_partition, reading> readers_; // of this generation
  std::optional<client::table_cuts> cut_;              // of the open step
  bool is_committing_ = false, is_sound_ = false;
  bool has_met_compaction_ = false; // since the last question for a cut
  std::string failed_task_;
  // -- while fetched records lie beyond the newest cut ---
  std::optional<instant> waiting_since_;
  instant ask_at_{}, report_at_{};
  std::string awaited_;
};

} // namespace pessoa::connect

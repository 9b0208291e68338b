// Lets the readers of one owner's partitions pass only up to a cut, and holds the records beyond it.
// docs/internals/protocols/cuts.md
#pragma once

#include "client/worker/cuts.hpp"
#include "services/connect/runtime/context.hpp"

#include <functional>
#include <map>
#include <set>

namespace pessoa::connect {

using partition_set = std::set<client::topic_partition>;
using partitions_by_owner = std::map<std::string, partition_set>;

// The partitions of those topics that have cuts, or are getting their first. It leaves out a topic that is missing or denied.
routine<partitions_by_owner> find_partitions_with_cuts(client::cluster_access& cluster,
                                                       std::vector<std::string> topics);
// False while a table is getting its first snapshot.
[[nodiscard]] bool is_complete_cut(const client::table_cuts& cut);

class cut_gate {
public:
  struct reading {
    // Of the first fetched record that is not gathered, or else behind all that is fetched.
    int64_t position = 0;
    bool holds_records = false;
    bool is_at_end = false;
  };
  // The offset up to which the sink has a partition.
  using progress_finder = std::function<int64_t(const client::topic_partition&)>;

  cut_gate(context& shared, std::string owner, progress_finder staged_offset)
      : context_(shared), owner_(std::move(owner)), staged_offset_(std::move(staged_offset)) {}

  [[nodiscard]] const std::string& owner() const { return owner_; }
  [[nodiscard]] const std::map<std::string, client::topic_info>& topics() const { return topics_; }

  // -- of one partition ---
  void join(const client::topic_info& topic, const client::topic_partition& at, int64_t offset);
  // False if it had not joined.
  bool leave(const client::topic_partition& at) { return readers_.erase(at) > 0; }
  // The records below it may pass. None: no offset may.
  [[nodiscard]] std::optional<int64_t> end_of(const client::topic_partition& at) const;
  void note_reading(const client::topic_partition& at, const reading& now) { readers_.at(at) = now; }
  void note_compaction() { has_met_compaction_ = true; }

  // -- of all readers ---
  [[nodiscard]] size_t reader_count() const { return readers_.size(); }
  void clear_readers() { readers_.clear(); }
  [[nodiscard]] bool is_short_of(const client::table_cuts& cut) const;
  [[nodiscard]] bool is_under_way() const { return cut_ && is_short_of(*cut_); }
  // The sink has all records below the cut, and compaction has taken none of them.
  [[nodiscard]] bool is_at_cut() const { return cut_ && !has_met_compaction_ && !is_short_of(*cut_); }
  [[nodiscard]] bool has_news() const;
  [[nodiscard]] bool is_at_end() const;

  // -- the cut ---
  [[nodiscard]] bool has_cut() const { return cut_.has_value(); }
  // If not yet, the worker steps again when it may.
  [[nodiscard]] bool may_ask();
  // Compaction never passes the newest cut. So the records that have replaced those which a reader has missed lie below it.
  pending<client::table_cuts> ask_for_newest();
  void pause_asking();
  void aim_at(client::table_cuts cut);
  void drop_cut() { cut_.reset(); }
  // The fetched records lie beyond this one.
  void await_later_cut(const client::table_cuts& newest);
  // For the status. Empty while cuts follow each other.
  [[nodiscard]] const std::string& awaited() const { return awaited_; }

private:
  context& context_;
  std::string owner_;
  progress_finder staged_offset_;
  std::map<std::string, client::topic_info> topics_;
  std::map<client::topic_partition, reading> readers_;
  std::optional<client::table_cuts> cut_;
  bool has_met_compaction_ = false; // since the last question for a cut
  // -- while fetched records lie beyond the newest cut ---
  std::optional<instant> waiting_since_;
  instant ask_at_{}, report_at_{};
  std::string awaited_;
};

} // namespace pessoa::connect

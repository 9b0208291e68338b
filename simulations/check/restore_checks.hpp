// The promises that hold however many directories go back to older copies. Records may then be lost with their disks, but
// the nodes erase none, follow no other history than their own, and name the loss where they can know of it.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "simulations/world/world.hpp"

#include <functional>
#include <map>
#include <set>
#include <tuple>

namespace pessoa::sim {

class restore_checks {
public:
  static constexpr const char* last_disk = "last_disk_keeps_it";
  static constexpr const char* last_disk_about = "no acknowledged record leaves its last disk";
  static constexpr const char* own_history = "own_history_only";
  static constexpr const char* own_history_about =
      "a node never acts on metadata that contradicts what its directory has acted on";
  static constexpr const char* loss_named = "loss_is_named";
  static constexpr const char* loss_named_about =
      "health names committed records that are only set aside, or went with directories of earlier starts";
  static constexpr const char* best_log = "known_older_logs_yield";
  static constexpr const char* best_log_about =
      "a committed record stays in the log if only directories of earlier starts lack it";
  static constexpr const char* new_ids = "producer_ids_are_new";
  static constexpr const char* new_ids_about =
      "a single node that has lost its journal gives no producer id again";

  // `committed_end`: the highest high watermark that the partition has shown.
  restore_checks(world& of, std::function<offset(const partition_key&)> committed_end)
      : world_(of), committed_end_(std::move(committed_end)) {}

  // After a step of the node's broker.
  void look_at(const protocol::metadata_image& image, const node_place& of);

  // Around a change of disks, while their nodes are down. `detectable`: the metadata that survives knows later starts of them.
  void before_restore(bool detectable);
  void after_restore(const std::vector<node_place*>& restored);
  // From now on, a node that serves must be beyond all ids that were allocated so far.
  void expect_new_producer_ids() { used_ids_end_ = allocated_ids_end_; }
  // When the nodes have come to rest.
  void judge();

private:
  using batch = std::tuple<partition_key, offset, leader_epoch, uint32_t>; // base offset, epoch, checksum
  enum class where : uint8_t { logs, anywhere };

  [[nodiscard]] std::set<batch> on_disks(where which) const;
  // On a disk or in the bucket.
  [[nodiscard]] std::set<batch> kept(where which) const;
  [[nodiscard]] std::set<batch> committed_on_disks() const;
  // Retention, compaction or a deletion may have removed it.
  [[nodiscard]] bool may_be_removed(const batch& one) const;

  world& world_;
  std::function<offset(const partition_key&)> committed_end_;
  struct applied_log {
    protocol::term_history history;
    metadata_index last{-1};
  };
  std::map<const node_place*, applied_log> applied_;
  protocol::metadata_image newest_; // that any broker has shown last
  std::set<batch> must_stay_, must_stay_or_be_named_;
  producer_id allocated_ids_end_{0}, used_ids_end_{0};
};

} // namespace pessoa::sim

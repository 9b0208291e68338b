// The state of the cluster: a pure fold over committed records (schema/records/metadata_records.hpp).
//
// Promises: the same records give the same image on every node (digest() compares them); a record that
// contradicts what came before is refused and changes nothing. The caller treats that as fatal: a node that
// goes on with an incomplete image decides wrongly later (failures C11). Only topic_deleted removes a topic
// (failures C9).
//
// Does not decide anything (controller_rules.hpp does) and does not store anything. See
// docs/internals/protocols/metadata.md.
#pragma once

#include "protocol/access/access_state.hpp"
#include "protocol/metadata/term_history.hpp"
#include "schema/base/result.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/topic_config.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::protocol {

using metadata_records = std::vector<metadata_record>;

struct partition_state {
  node_id leader{-1}; // -1: none
  leader_epoch epoch{0};
  std::vector<node_id> replicas; // the first is preferred
  std::vector<node_id> isr;
  int32_t partition_epoch = 0;           // rises with each record about the partition
  int16_t min_in_sync = 1;               // acknowledged means synced on at least so many
  std::vector<node_id> eligible;         // out of the in-sync set, and electable (KIP-966)
  std::vector<node_id> suspect;          // eligible, and started since
  std::vector<node_id> adding, removing; // of a move
  std::vector<node_id> stale;            // suspects whose directory went back to an earlier start
  std::vector<node_id> target;           // the replicas after the move; empty: it does not move
  move_reason reason = move_reason::none;
  bool pinned = false; // an operator has chosen the replicas, and balancing leaves them
  doubtful_election doubt = {};
  friend bool operator==(const partition_state&, const partition_state&) = default;
};

// A partition's state as a record, and back.
[[nodiscard]] partition_changed record_of(const partition_key& key, const partition_state& state);
[[nodiscard]] partition_state state_of(const partition_changed& record);

[[nodiscard]] bool contains(const std::vector<node_id>& nodes, node_id node);

// The effective min.insync.replicas of a partition (docs/internals/protocols/membership.md): the topic's setting, at
// most the number of replicas. Without a setting it is 1 for one and two replicas, so that two survive the
// loss of one, else the majority.
[[nodiscard]] int16_t effective_min_in_sync(const topic_config& settings, size_t replicas);

// The members that a step which only removes replicas must leave in sync.
[[nodiscard]] size_t in_sync_after_removal(const partition_state& partition);

// The target, or the replicas of a partition that does not move.
[[nodiscard]] const std::vector<node_id>& final_replicas(const partition_state& partition);

// As a topic's creation leaves it: the first replica leads epoch 0, and all are in sync.
[[nodiscard]] partition_state first_state(const partition_assignment& assignment,
                                          const topic_config& settings);

struct topic_state {
  topic_id id;
  std::string name;
  int16_t wanted_replicas = 0;
  std::map<std::string, std::string> config; // what was set explicitly
  topic_config settings;                     // that, with defaults
  std::vector<partition_state> partitions;   // by index
  restore_mark restore = {};
  shared_columns columns = {};
  friend bool operator==(const topic_state&, const topic_state&) = default;
};

struct node_state {
  node_registered registration;
  incarnation life;    // the index of that record
  bool fenced = false; // the controller has lost this life: it leads nothing
  bool left = false;   // fenced because it stops in order
  node_marks marks;
  friend bool operator==(const node_state&, const node_state&) = default;
};

struct backup_hold {
  int64_t renewals = 0;
  std::set<topic_id> topics;
  friend bool operator==(const backup_hold&, const backup_hold&) = default;
};

// The replicas and leaders on a node.
struct node_load {
  size_t leaders = 0;
  size_t replicas = 0; // those that a plan adds included
  friend bool operator==(const node_load&, const node_load&) = default;
};

class metadata_image {
public:
  // Takes the record at `index` of the log. Errors: internal, naming record and contradiction; the image is
  // then as it was. A contradiction is also an index that is not last() + 1.
  result<void> apply(const metadata_record& record, metadata_index index);

  // A snapshot: few records from which restored() makes an equal image. They are no log; each has the meaning that the sources
  // say. The second takes the index of the last record that the image stands for. Errors: corrupt_data.
  [[nodiscard]] metadata_records summary() const;
  static result<metadata_image> restored(const metadata_records& summary, metadata_index last);

  [[nodiscard]] metadata_index last() const {
    return last_;
  } // of the last record applied; -1 when there is none
  [[nodiscard]] const cluster_id& cluster() const { return cluster_; } // nil before cluster_created
  [[nodiscard]] const std::string& cluster_name() const { return cluster_name_; }
  // False until the founders have registered and the voters are complete; true for good afterwards.
  [[nodiscard]] bool is_formed() const { return founders_ == 0; }
  [[nodiscard]] int32_t feature_level() const { return feature_level_; }
  // Ids below this one have been handed out and never will be again (failures T8).
  [[nodiscard]] producer_id next_producer_id() const { return next_producer_id_; }

  [[nodiscard]] const std::map<node_id, node_state>& nodes() const { return nodes_; }
  [[nodiscard]] const std::map<topic_id, topic_state>& topics() const { return topics_; }
  [[nodiscard]] const std::map<std::string, topic_id, std::less<>>& topic_names() const { return names_; }
  // Of the next node that joins: above every id that was ever given out.
  [[nodiscard]] node_id next_node_id() const { return next_node_id_; }
  // Whether a record has deleted it. Of very many deleted topics, the earliest are forgotten.
  [[nodiscard]] bool was_deleted(const topic_id& id) const;
  [[nodiscard]] const std::deque<topic_deleted>& deleted_topics() const { return deleted_; }
  // The highest leader epoch of the deleted topics of this name, or no_epoch. Snapshots of earlier releases lack it, so nodes
  // may differ in it: only the controller's decisions may use it, and digest() leaves it out.
  [[nodiscard]] leader_epoch last_epoch_of_deleted(std::string_view name) const;
  // The committed voters on the metadata log; empty before the first voters_changed: then the only node
  // votes.
  [[nodiscard]] const voters_changed& voters() const { return voters_; }
  [[nodiscard]] const cluster_recovered& recovery() const { return recovery_; }
  // By `pessoa node remove`; those that a recovery gave up are in recovery().
  [[nodiscard]] const std::vector<node_id>& removed_nodes() const { return removed_nodes_; }
  [[nodiscard]] const moves_configured& move_settings() const { return move_settings_; }
  // Its archive is nil while the cluster has none.
  [[nodiscard]] const bucket_chosen& bucket() const { return bucket_; }
  // By the index of the record that began each.
  [[nodiscard]] const std::map<metadata_index, backup_hold>& holds() const { return holds_; }
  // Another object after each change; never null.
  [[nodiscard]] const std::shared_ptr<const access_state>& access() const { return access_.state; }
  // Not acknowledged yet; at most losses_max.
  [[nodiscard]] const std::vector<records_lost>& losses() const { return losses_; }
  static constexpr size_t losses_max = 1000;
  // Empty below level_with_history.
  [[nodiscard]] const term_history& history() const { return history_; }

  [[nodiscard]] node_load load(node_id node) const;

  // nullptr when it does not exist. Valid until the next apply().
  [[nodiscard]] const node_state* find_node(node_id node) const;
  [[nodiscard]] const topic_state* find(const topic_id& id) const;
  [[nodiscard]] const topic_state* find(std::string_view name) const;
  [[nodiscard]] const partition_state* find(const partition_key& key) const;

  // A hash of the whole state, the same on every machine and in every build: for comparing nodes at the same
  // index.
  [[nodiscard]] uint64_t digest() const;

  // The first broken invariant in words.
  [[nodiscard]] std::optional<std::string> check_invariants() const;

  friend bool operator==(const metadata_image&, const metadata_image&) = default;

private:
  result<void> take(const cluster_created& r, metadata_index index);
  result<void> take(const node_registered& r, metadata_index index);
  result<void> take(const topic_created& r, metadata_index index);
  result<void> take(const origins_changed& r, metadata_index index);
  result<void> take(const partition_resumed& r, metadata_index index);
  result<void> take(const columns_published& r, metadata_index index);
  result<void> take(const ownership_changed& r, metadata_index index);
  result<void> take(const compaction_requested& r, metadata_index index);
  result<void> take(const topic_restored& r, metadata_index index);
  result<void> take(const topic_deleted& r, metadata_index index);
  result<void> take(const topic_config_changed& r, metadata_index index);
  result<void> take(const partitions_added& r, metadata_index index);
  result<void> take(const partition_changed& r, metadata_index index);
  result<void> take(const partitions_changed& r, metadata_index index);
  static result<void> take(const moved_for_load& /*explanation*/, metadata_index /*index*/) { return {}; }
  result<void> take(const producer_ids_allocated& r, metadata_index index);
  result<void> take(const feature_level_raised& r, metadata_index index);
  result<void> take(const term_began& r, metadata_index index);
  result<void> take(const node_fenced& r, metadata_index index);
  result<void> take(const node_unfenced& r, metadata_index index);
  result<void> take(const node_id_reserved& r, metadata_index index);
  result<void> take(const voters_changed& r, metadata_index index);
  result<void> take(const cluster_recovered& r, metadata_index index);
  result<void> take(const node_marked& r, metadata_index index);
  result<void> take(const records_lost& r, metadata_index index);
  result<void> take(const losses_acknowledged& r, metadata_index index);
  result<void> take(const topic_replicas_changed& r, metadata_index index);
  result<void> take(const node_removed& r, metadata_index index);
  result<void> take(const moves_configured& r, metadata_index index);
  result<void> take(const access_changed& r, metadata_index index);
  result<void> take(const hold_changed& r, metadata_index index);
  result<void> take(const bucket_chosen& r, metadata_index index);
  result<node_state*> present_life(node_id node, incarnation life);
  void count(std::span<const partition_state> partitions, bool come);
  void remember_deleted(const topic_deleted& deleted);
  result<void> restore(const metadata_record& record); // of a summary
  result<partition_state*> partition_of(const partition_changed& r);
  result<void> replace(partition_state& now, partition_state next);

  // Replicas are known and differ, what is in sync is among them, and so is its leader, if there is one.
  [[nodiscard]] result<void> check(const partition_state& partition) const;
  [[nodiscard]] result<std::vector<partition_state>>
  first_states(const std::vector<partition_assignment>& wanted, const topic_config& settings) const;

  metadata_index last_{-1};
  cluster_id cluster_;
  std::string cluster_name_;
  int32_t founders_ = 0; // 0 once it is formed
  int32_t feature_level_ = 0;
  producer_id next_producer_id_{0};
  node_id next_node_id_{1};
  voters_changed voters_;
  cluster_recovered recovery_;
  std::vector<node_id> removed_nodes_;
  moves_configured move_settings_;
  bucket_chosen bucket_;
  std::map<metadata_index, backup_hold> holds_;
  struct shared_access {
    std::shared_ptr<const access_state> state = std::make_shared<access_state>();
    friend bool operator==(const shared_access& a, const shared_access& b) { return *a.state == *b.state; }
  };
  shared_access access_;
  std::vector<records_lost> losses_;
  term_history history_;
  std::map<node_id, node_state> nodes_;
  std::map<node_id, node_load> loads_;
  std::map<topic_id, topic_state> topics_;
  std::map<std::string, topic_id, std::less<>> names_;
  std::deque<topic_deleted> deleted_; // the newest is the last
};

} // namespace pessoa::protocol

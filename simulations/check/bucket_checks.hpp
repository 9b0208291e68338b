// The promises of the bucket (docs/internals/protocols/bucket.md), checked on its bytes, on the disks, and on the offsets that
// leaders have had.
#pragma once

#include "simulations/check/archived_objects.hpp"
#include "simulations/check/copies.hpp"
#include "simulations/world/world.hpp"

#include <array>
#include <tuple>

namespace pessoa::actors {
struct routing_snapshot;
} // namespace pessoa::actors

namespace pessoa::protocol {
class partition_leader;
} // namespace pessoa::protocol

namespace pessoa::sim {

class bucket_checks {
public:
  static constexpr const char* evicted = "evicted_is_in_the_bucket";
  static constexpr const char* last_copies = "last_copies_stay";
  static constexpr const char* deletions = "objects_stay_while_needed";
  static constexpr const char* paths = "paths_are_complete";
  static constexpr const char* committed = "objects_are_committed";
  static constexpr const char* one_history = "paths_have_one_history";
  static constexpr const char* immutable = "objects_are_created_once";
  static constexpr const char* abandoning = "only_losses_abandon";
  static constexpr const char* copies = "copies_remove_nothing";
  static constexpr const char* uploads = "uploads_catch_up";
  static constexpr const char* leaks = "the_bucket_leaks_nothing";
  static constexpr const char* memory = "bucket_memory_is_bounded";
  static constexpr const char* offsets = "saved_offsets_follow_uploads";
  static constexpr std::array<std::pair<const char*, const char*>, 13> all{{
      {evicted, "the bucket has each replica's records from the log start to the local start"},
      {last_copies, "no replica gives up records unless its node has just had them intact in a sound store"},
      {deletions,
       "an object is deleted only with its topic, or when a log start has passed it and it is not set aside"},
      {paths, "the newest object of a partition leads to every offset from its start on"},
      {committed, "an object has whole batches below its leader's last stable offset, and a start that a "
                  "leader has had"},
      {one_history, "no path continues the records of a lost history, or an object of a higher epoch"},
      {immutable, "no object of a partition is ever replaced"},
      {abandoning, "objects are abandoned only after committed records were lost"},
      {copies, "a copy of a cluster raises no start and abandons nothing before it has claimed the bucket"},
      {uploads, "after the faults stop, the bucket alone has each log, and its start"},
      {leaks,
       "then it has only paths, abandoned objects, one catalog, the groups' offsets and signs of life"},
      {memory, "a node holds no more for the bucket than its setting allows"},
      {offsets, "a group's offset is saved only when the bucket has all that was committed before it"},
  }};

  // The leader of the highest epoch, at its last step.
  struct leadership {
    const node_place* node = nullptr;
    offset begin{0}, log_start{0}, last_stable{0}, high_watermark{0};
  };

  // `has_topic`: it is not deleted. `is_damaged`: a disk has lied about the partition. Lives as long as the world runs.
  bucket_checks(world& of, std::function<bool(const topic_id&)> has_topic,
                std::function<bool(const partition_key&)> is_damaged);

  // All disks have gone back, so epochs are used again. The cluster is a copy of itself until claimed() is called.
  void disks_went_back();
  void claimed() { is_copy_ = false; }

  [[nodiscard]] leadership newest_leader(const partition_key& key) const;
  [[nodiscard]] bool saw_eviction() const { return saw_eviction_; }

  // Requires: faults and writes are over. Runs the world until uploads and deletions have ended, or fails it.
  void await_rest();

private:
  // Epochs in the order of their history: by how often the disks have gone back, then by number.
  using epoch_id = std::pair<int, leader_epoch>;
  struct growth_step {
    uint64_t step = 0; // in the order of all partitions
    offset high_watermark{0};
  };
  struct partition {
    std::map<epoch_id, leadership> epochs;
    offset passed{0};                                    // the highest log start of any leader
    archived_partition objects;                          // in the bucket now
    std::map<protocol::object_number, epoch_id> writers; // of those
    std::set<protocol::object_number> abandoned;         // ever
    std::vector<growth_step> growth;
    bool was_local = false; // its topic has uploaded nothing at some time
  };
  // At the previous look.
  struct replica {
    offset local_start{0};
    offset end{0}; // of its records; 0 unless an object was harmed then, or the node's server was not sound
    uint64_t life = 0;
    world_time life_began = 0; // at the earliest
    world_time seen_at = 0;
  };
  struct complaint {
    const char* check;
    std::string why;
  };

  void look_at(const protocol::partition_leader& leader, const node_place& on);
  void look_at_nodes();
  void look_at_replica(const node_place& node, const partition_key& key);
  void look_at_eviction(const node_place& node, const partition_key& key, replica_starts starts);
  // An object with records of [from, end) that the replica's node cannot have just found intact.
  [[nodiscard]] std::optional<std::string> find_harm(const node_place& node, const partition_key& key,
                                                     offset from, offset end, const replica& before) const;
  void sent(const bucket_change& change);
  void note_growth(const partition_key& key, offset high_watermark, const node_place& on);
  void look_at_offsets(const bucket_change& change);
  void require_uploads(const actors::routing_snapshot& routes, uint64_t step, const bucket_change& change);
  void look_at_successor(const partition& of, const protocol::object_header& next);
  void applied(const bucket_change& change, bool existed);
  void created(const bucket_change& change);
  void removed(const std::string& key);
  void look_at_path(const partition& of);
  void fail(const char* check, const protocol::object_header& of, const std::string& why);
  [[nodiscard]] static bool has_lost_records(const partition& of);
  // The offset up to which the logs of two epochs are the same.
  [[nodiscard]] static offset common_end(const partition& of, epoch_id one, epoch_id other);

  [[nodiscard]] std::optional<complaint> unrest() const;
  [[nodiscard]] std::optional<complaint> lagging(const partition_key& key, bool uploads_records) const;
  [[nodiscard]] std::optional<complaint> leaked(const actors::routing_snapshot& routes) const;
  // Of a key that is no object of a partition, receipt or catalog.
  [[nodiscard]] bool may_stay(const actors::routing_snapshot& routes, const std::string& key,
                              const bytes& content) const;
  void compare_with_leader(const partition_key& key, const partition& known);

  world& world_;
  std::function<bool(const topic_id&)> has_topic_;
  std::function<bool(const partition_key&)> is_damaged_;
  std::map<partition_key, partition> partitions_;
  std::map<std::pair<std::string, partition_key>, replica> replicas_; // with the address of their node
  std::map<std::string, std::pair<partition_key, protocol::object_number>> by_key_;
  std::map<std::pair<std::string, uint32_t>, epoch_id> senders_;      // by the key and checksum of an object
  std::map<std::pair<std::string, std::string>, world_time> read_at_; // of an intact object, by node and key
  std::set<std::string> late_keys_;                                   // that a late request has changed
  std::set<std::tuple<std::string, partition_key, offset>> sent_offsets_; // with their group
  uint64_t growth_steps_ = 0;
  int returns_ = 0; // of the disks to older copies
  bool is_copy_ = false, saw_eviction_ = false;
};

} // namespace pessoa::sim

// The records of the metadata log: one per decision (failures R26), each a plain value. State is a fold over
// them (protocol/metadata/metadata_image.hpp); nothing is deleted but by an explicit record (failures C9).
//
// On disk and on the wire they are metadata.capnp messages; schema/wire/metadata_codec translates.
#pragma once

#include "schema/access/access_records.hpp"
#include "schema/compaction_request.hpp"
#include "schema/ids.hpp"
#include "schema/records/log_tip.hpp"
#include "schema/records/stored_columns.hpp"
#include "schema/topic_ownership.hpp"

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace pessoa {

struct cluster_created {
  cluster_id id;
  std::string name;
  int32_t founders = 0; // clients are served once so many nodes have registered and the voters are complete
  friend bool operator==(const cluster_created&, const cluster_created&) = default;
};

// A node entered, or came back: the index of this record is its incarnation. Every partition that it led gets a new
// leader epoch in the same proposal (docs/internals/protocols/membership.md).
struct node_registered {
  node_id node;
  directory_id directory;
  std::string rpc, peer, kafka, http; // HOST:PORT as others reach it; empty: no such listener
  std::string rack;
  std::string version;
  // drawn at the start: joins the links of this life to its incarnation; 0 in old records
  uint64_t process = 0;
  // The machine was restarted since an unclean stop. Only controllers before 0.7 decide by it.
  bool page_cache_lost = false;
  int32_t feature_level = 0; // the highest that this software knows
  uint64_t starts = 0;       // of its directory, this one included; 0: not counted
  std::map<std::string, std::string> kafka_listeners =
      {};                                       // HOST:PORT by name; `kafka` is the one called "default"
  security_mode security = security_mode::none; // at its start; none: it has no secret
  uint32_t round_trip_ms = 0;                   // its --round-trip
  std::string leader_rack = {};                 // its --leader-rack
  // The name of its --bucket. Empty: it has none. nullopt: an earlier release has dropped the field.
  std::optional<std::string> bucket = {};
  // Changes when its data directory is copied, or is used under another host name. 0: not known.
  uint64_t place = 0;
  friend bool operator==(const node_registered&, const node_registered&) = default;
};

struct partition_assignment {
  std::vector<node_id> replicas; // the first is preferred
  friend bool operator==(const partition_assignment&, const partition_assignment&) = default;
};

// A topic whose records a restore has copied, at the same offsets.
struct topic_origin {
  topic_id topic;
  cut_id cut;
  std::vector<offset> ends; // by partition; later offsets are other records than that topic had
  // Likewise. From there on the records of transactions that were open at the cut are missing.
  std::vector<offset> stable_ends;
  friend bool operator==(const topic_origin&, const topic_origin&) = default;
};
inline constexpr size_t topic_origins_max = 4;

// Where a partition that is restored from a bucket begins: the facts of its newest object.
struct partition_origin {
  int64_t object = -1;     // its number; -1: there is none
  offset start{0}, end{0}; // the records in between are in the bucket only; start <= end
  leader_epoch last_epoch = no_epoch, writer_epoch = no_epoch;
  timestamp max_time = no_timestamp;
  friend bool operator==(const partition_origin&, const partition_origin&) = default;
};
struct archive_origin {
  archive_id archive = {};                       // nil: the topic is not from a bucket
  std::vector<partition_origin> partitions = {}; // by index; also of those that were resumed
  friend bool operator==(const archive_origin&, const archive_origin&) = default;
};

// Of a topic that a restore has created.
struct restore_mark {
  uint64_t source = 0;  // identifies the topic's content in the backup; 0: the topic was not restored
  bool running = false; // producers are refused, and so are consumers unless it is a mirror
  // The topic that was saved, then the one from which that was restored, and so on. Empty unless the backup was a cut.
  std::vector<topic_origin> origins = {};
  bool mirror = false; // the source is a topic of another cluster
  archive_origin archived = {};

  // Its objects are in an archive that is not the cluster's yet.
  [[nodiscard]] bool awaits_archive() const { return running && !archived.archive.is_nil(); }
  [[nodiscard]] bool refuses_consumers() const { return running && !mirror; }
  friend bool operator==(const restore_mark&, const restore_mark&) = default;
};

struct topic_created {
  topic_id topic;
  std::string name;
  int16_t wanted_replicas = 3;
  std::map<std::string, std::string> config;    // only what was set explicitly
  std::vector<partition_assignment> partitions; // leader: the first replica, epoch 0, in-sync: all of them
  restore_mark restore = {};
  friend bool operator==(const topic_created&, const topic_created&) = default;
};

// Replaces the origins of a mirror, whose ends are known only when it is about to be promoted.
struct origins_changed {
  topic_id topic;
  std::vector<topic_origin> origins;
  friend bool operator==(const origins_changed&, const origins_changed&) = default;
};

// A partition has lost its replicas, and empty ones begin behind its objects.
struct partition_resumed {
  partition_key key;
  partition_origin origin; // takes its place in restore_mark::archived
  friend bool operator==(const partition_resumed&, const partition_resumed&) = default;
};

// Replaces the topic's description, or removes it.
struct columns_published {
  topic_id topic;
  stored_columns columns;
  friend bool operator==(const columns_published&, const columns_published&) = default;
};

// Replaces the topic's owner and isolation.
struct ownership_changed {
  topic_id topic;
  topic_ownership ownership;
  friend bool operator==(const ownership_changed&, const ownership_changed&) = default;
};

// Replaces the topic's request. As a request to the controller, its number must be the next one.
struct compaction_requested {
  topic_id topic;
  compaction_request request;
  friend bool operator==(const compaction_requested&, const compaction_requested&) = default;
};

// The restore of the topic has finished.
struct topic_restored {
  topic_id topic;
  friend bool operator==(const topic_restored&, const topic_restored&) = default;
};

struct topic_deleted {
  topic_id topic;
  uint64_t name_hash = 0;             // only in snapshots; 0 in those of earlier releases
  leader_epoch last_epoch = no_epoch; // only in snapshots: the highest of the topic's partitions
  friend bool operator==(const topic_deleted&, const topic_deleted&) = default;
};

struct topic_config_changed {
  topic_id topic;
  std::map<std::string, std::string> config; // the whole of what is set explicitly now
  friend bool operator==(const topic_config_changed&, const topic_config_changed&) = default;
};

struct partitions_added {
  topic_id topic;
  std::vector<partition_assignment> added; // appended after the existing ones
  friend bool operator==(const partitions_added&, const partitions_added&) = default;
};

// The replication factor of the topic's partitions that are not pinned.
struct topic_replicas_changed {
  topic_id topic;
  int16_t wanted_replicas = 3;
  friend bool operator==(const topic_replicas_changed&, const topic_replicas_changed&) = default;
};

// Why a partition moves, in the order of priority. The numbers are stored.
enum class move_reason : uint8_t {
  none,
  repair,  // a replica is missing, or its node is lost
  removal, // a node leaves the cluster
  request, // an operator has named the replicas
  resize,  // the replication factor was lowered
  balance,
};

// The whole state of a partition after a decision about it.
struct partition_changed {
  topic_id topic;
  partition_id partition;
  node_id leader{-1}; // -1: none
  leader_epoch epoch{0};
  std::vector<node_id> replicas; // the first is preferred
  std::vector<node_id> isr;
  int32_t partition_epoch = 0; // rises with each record about the partition; 0 in records of format version 1
  // the effective min.insync.replicas; 0 in records of format version 1: follows the settings
  int16_t min_in_sync = 0;
  std::vector<node_id> eligible; // out of the in-sync set, and electable: KIP-966's eligible leader replicas
  std::vector<node_id> suspect;  // eligible, and started since: elected only as the best log
  std::vector<node_id> adding, removing; // a move that is under way
  std::vector<node_id> stale;            // suspects whose directory went back to an earlier start
  std::vector<node_id> target;           // the replicas after the move; empty: it does not move
  move_reason reason = move_reason::none;
  bool pinned = false; // an operator has chosen the replicas, and balancing leaves them
  doubtful_election doubt = {};
  friend bool operator==(const partition_changed&, const partition_changed&) = default;
};

// The change of one partition when a node is fenced or returns. Replicas are named by their position in the partition's list.
struct partition_delta {
  int8_t leader = -1;     // afterwards; -1: none
  bool new_epoch = false; // the leader epoch rises by one. The partition epoch always does
  // A bit for each replica that enters or leaves the list. Those that enter are appended.
  uint64_t isr = 0, eligible = 0, suspect = 0, stale = 0;
  friend auto operator<=>(const partition_delta&, const partition_delta&) = default;
};

// The changes of all partitions of such a node, in place of a partition_changed for each.
struct partitions_changed {
  struct entry {
    partition_key key;
    partition_delta delta;
    friend bool operator==(const entry&, const entry&) = default;
  };
  std::vector<entry> entries; // ascending by key
  // Stored, at worst: each entry has its own topic and its own delta. Usually it takes six bytes.
  static constexpr size_t entry_bytes_max = 64;
  friend bool operator==(const partitions_changed&, const partitions_changed&) = default;
};

// Explains the partition_changed before it, and changes nothing itself.
struct moved_for_load {
  partition_key key;
  node_id from, to;
  bool copies = false; // the replica moves; otherwise only the leadership
  timestamp time;      // by the controller's clock
  std::string why;     // with the figures
  friend bool operator==(const moved_for_load&, const moved_for_load&) = default;
};

// Ids below `next` have been handed out, in blocks, to `node`; never again (failures T8).
struct producer_ids_allocated {
  node_id node;
  producer_id next{0};
  friend bool operator==(const producer_ids_allocated&, const producer_ids_allocated&) = default;
};

struct feature_level_raised {
  int32_t level = 1;
  friend bool operator==(const feature_level_raised&, const feature_level_raised&) = default;
};

// The first record of each Raft term: this node leads the log from here on.
struct term_began {
  node_id leader;
  uint64_t nonce = 0;       // random: voters that were restored from backups use term numbers again
  metadata_index index{-1}; // only in snapshots: where the record was
  friend bool operator==(const term_began&, const term_began&) = default;
};

// The controller has declared this process of a node lost: it leads nothing and is in no in-sync set until it
// registers again, or `node_unfenced` follows. Its partitions change in the same proposal.
struct node_fenced {
  node_id node;
  incarnation life;
  bool left = false; // it stops in order: only a new registration brings it back
  friend bool operator==(const node_fenced&, const node_fenced&) = default;
};
struct node_unfenced {
  node_id node;
  incarnation life;
  friend bool operator==(const node_unfenced&, const node_unfenced&) = default;
};

// A node that wants to join was told this id. It becomes a node of the cluster by registering; an unused id is never used.
struct node_id_reserved {
  node_id node;
  friend bool operator==(const node_id_reserved&, const node_id_reserved&) = default;
};

// The voters on the metadata log. In force as soon as the record is in the log, committed or not (Raft,
// section 6). A node whose disk was replaced is another voter, so a voter is a node and its directory.
struct voter {
  node_id node;
  directory_id directory;
  friend auto operator<=>(const voter&, const voter&) = default;
  friend bool operator==(const voter&, const voter&) = default;
};
struct voters_changed {
  std::vector<voter> voters;
  std::vector<voter> leaving; // not empty: joint consensus, a majority of these is needed as well
  friend bool operator==(const voters_changed&, const voters_changed&) = default;
};

// An operator has given up nodes with `pessoa recover`, or has acknowledged that. Each record replaces the last.
struct cluster_recovered {
  std::vector<node_id> removed; // by all recoveries; these nodes never return
  bool acknowledged = true;
  friend bool operator==(const cluster_recovered&, const cluster_recovered&) = default;
};

// The conditions of a node. Each record replaces the last.
struct node_marks {
  bool low = false;                    // its disk is nearly full, or was full a short while ago
  bool full = false;                   // less than the reserve is free
  bool diverged = false;               // it has applied metadata that this log lacks, and has ended
  bool lost = false;                   // down for so long that others take its place
  bool drained = false;                // it leads only what no other node can
  timestamp kept_until = no_timestamp; // of a drained node: it does not become lost before then
  bool leaving = false;                // it is removed once it has neither replicas nor a vote
  bool lower_replicas = false;         // of a leaving node: replicas that no other node can take are dropped
  friend bool operator==(const node_marks&, const node_marks&) = default;
};
struct node_marked {
  node_id node;
  node_marks marks;
  friend bool operator==(const node_marked&, const node_marked&) = default;
};

// The node is no member any more. Its id is never used again.
struct node_removed {
  node_id node;
  friend bool operator==(const node_removed&, const node_removed&) = default;
};

// The settings of all moves. Each record replaces the last.
struct moves_configured {
  bool paused = false;                   // balancing only
  uint64_t bytes_per_second = 64u << 20; // of one node, in each direction
  friend bool operator==(const moves_configured&, const moves_configured&) = default;
};

// Committed records are missing from a partition's log. Health reports it until losses_acknowledged.
struct records_lost {
  partition_key key;
  offset from{0};
  offset end = no_offset; // no_offset: unknown, and possibly nothing is missing
  node_id kept_by{-1};    // has set them aside; -1: no node has them
  bool in_bucket = false; // they are in abandoned objects of the bucket
  friend bool operator==(const records_lost&, const records_lost&) = default;
};
struct losses_acknowledged {
  friend bool operator==(const losses_acknowledged&, const losses_acknowledged&) = default;
};

// A backup holds topics that it is still to copy (topic_config::held_for_backup).
struct hold_changed {
  metadata_index hold{-1}; // the index of the record that began it
  int64_t renewals = 0;
  std::vector<topic_id> added = {}, released = {};
  bool ended = false; // then all its topics are in `released`
  friend bool operator==(const hold_changed&, const hold_changed&) = default;
};

// The cluster's folder in the bucket. Each record replaces the last; one that changes nothing gives the cluster a position that
// its copies lack (docs/internals/protocols/catalogs.md).
struct bucket_chosen {
  archive_id archive;
  std::string bucket;     // its name, for messages
  archive_id former = {}; // the cluster's archive before a restore took over this one
  bool restoring = false; // from then until the claim
  bool rehearsal = false; // the archive is another cluster's, and this one only reads it
  bool inherited =
      false; // by a restore or with copied disks: nothing is deleted there until an operator claims it
  friend bool operator==(const bucket_chosen&, const bucket_chosen&) = default;
};

using metadata_record =
    std::variant<cluster_created, node_registered, topic_created, topic_deleted, topic_config_changed,
                 partitions_added, partition_changed, producer_ids_allocated, feature_level_raised,
                 term_began, node_fenced, node_unfenced, node_id_reserved, voters_changed, cluster_recovered,
                 node_marked, records_lost, losses_acknowledged, topic_replicas_changed, node_removed,
                 moves_configured, topic_restored, access_changed, hold_changed, bucket_chosen,
                 origins_changed, partition_resumed, columns_published, partitions_changed, moved_for_load,
                 ownership_changed, compaction_requested>;

} // namespace pessoa

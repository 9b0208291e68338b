// Requests of members and administrators to a group's coordinator, and the answers: plain values, without a
// client's protocol.
#pragma once

#include "protocol/partition/requests.hpp"
#include "protocol/queue/revived_letters.hpp"
#include "protocol/transaction/participant.hpp"
#include "schema/ids.hpp"
#include "schema/records/queue_messages.hpp"
#include "schema/seams/clock.hpp"

#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace pessoa::protocol {

inline constexpr size_t group_id_bytes_max = 4096;

// Kafka's error numbers. Its clients react to each in a way of its own.
enum class group_error : int16_t {
  // Not one of Kafka's: the offset was not stored, because its partition is another member's. Kafka's clients get 0.
  partition_moved = -2,
  unknown_server_error = -1,
  none = 0,
  unknown_topic_or_partition = 3,
  offset_metadata_too_large = 12,
  coordinator_load_in_progress = 14,
  illegal_generation = 22,
  inconsistent_group_protocol = 23,
  invalid_group_id = 24,
  unknown_member_id = 25,
  invalid_session_timeout = 26,
  rebalance_in_progress = 27,
  invalid_request = 42,
  non_empty_group = 68,
  group_id_not_found = 69,
  member_id_required = 79,
  group_max_size_reached = 81,
  fenced_instance_id = 82,
  group_subscribed_to_topic = 86,
  unstable_offset_commit = 88,
  fenced_member_epoch = 110,
  unreleased_instance_id = 111,
  unsupported_assignor = 112,
  stale_member_epoch = 113,
  invalid_regular_expression = 128,
};

// -- members ---

// A way to share partitions that a member knows, and what it says about itself for it.
struct group_protocol {
  std::string name, metadata;
  friend bool operator==(const group_protocol&, const group_protocol&) = default;
};

// The sender: a member, as it knows itself.
struct member_name {
  std::string member;
  std::optional<std::string> instance; // of a static member
};

struct join_group {
  std::string group;
  member_name who; // no id: a new member
  std::string client_id, client_host;
  duration session_timeout{}, rebalance_timeout{};
  std::string protocol_type;
  std::vector<group_protocol> protocols; // the best first
  bool id_first = false;                 // a new member is given an id and comes again with it (KIP-394)
  bool may_skip_assign = false;          // a leading member can be told not to assign
};
struct member_metadata {
  std::string member;
  std::optional<std::string> instance;
  std::string metadata;
};
struct group_joined {
  group_error error = group_error::none;
  int32_t generation = -1;
  std::string protocol_type, protocol;
  std::string leader, member;
  std::vector<member_metadata> members; // for the leader
  bool skip_assign = false;
};

struct sync_group {
  std::string group;
  int32_t generation = -1;
  member_name who;
  std::optional<std::string> protocol_type, protocol;           // nullopt: not told
  std::vector<std::pair<std::string, std::string>> assignments; // by member id; of the leading member
};
struct group_synced {
  group_error error = group_error::none;
  std::string protocol_type, protocol;
  std::string assignment;
};

struct group_heartbeat {
  std::string group;
  int32_t generation = -1;
  member_name who;
};

struct leave_group {
  std::string group;
  std::vector<member_name> members; // an empty id: the member with that instance id
};
struct group_left {
  group_error error = group_error::none;
  std::vector<group_error> members; // as they were asked about
};

// -- members to whom the coordinator assigns (Kafka's newer protocol, KIP-848) ---

// A member lives. Fields that have not changed since its last heartbeat may be missing: nullopt.
struct consumer_group_heartbeat {
  static constexpr int32_t joins = 0, leaves = -1,
                           steps_out = -2; // in place of an epoch; the last: a static member

  std::string group;
  member_name who;
  int32_t epoch = joins;
  std::string client_id, client_host;
  std::optional<std::string> rack;
  std::optional<duration> rebalance_timeout;
  std::optional<std::vector<std::string>> topics;
  std::optional<std::string> pattern; // of topics' names; empty: none
  std::optional<std::string> assignor;
  std::optional<std::set<partition_key>> owned;
};
struct consumer_group_heard {
  group_error error = group_error::none;
  std::string reason; // of an error, in words
  std::string member;
  int32_t epoch = 0;
  duration interval{};                               // until it is to be heard again
  std::optional<std::set<partition_key>> assignment; // what it may read; nullopt: as before
};

// -- offsets ---

struct offset_to_commit {
  partition_key partition;
  std::string topic; // its name, by which assignments are written
  offset next{0};
  leader_epoch epoch = no_epoch;
  std::string metadata;
};
struct commit_offsets {
  std::string group;
  int32_t generation = -1; // or member epoch; negative: of a consumer that chose its partitions itself
  member_name who;
  std::vector<offset_to_commit> offsets;
  // Then the offsets are pending until the transaction's marker comes. They are taken all or none.
  std::optional<transactional_write> transaction = {};
  // A transaction's only commit, from a member that does not learn every generation: neither connection nor generation is checked.
  bool native = false;
};
struct offsets_committed {
  std::vector<group_error> offsets; // as they were asked about
  // Instead: those of a transactional batch (partition_leader::produce), and disconnected (an older connection).
  std::optional<error> refusal = {};
};

struct fetch_offsets {
  std::string group;
  std::optional<std::vector<partition_key>> partitions; // nullopt: all there are
  std::string member = {};                              // empty: any client
  int32_t epoch = -1;
  bool stable = false; // waits up to a second for pending offsets
  std::set<partition_key> awaited =
      {}; // with `stable`: only those of these partitions; empty: of all that are asked for
};
struct fetched_offset {
  partition_key partition;
  offset next = no_offset; // -1: nothing is committed
  leader_epoch epoch = no_epoch;
  std::string metadata;
  bool unstable = false; // of a stable fetch: an open transaction has an offset for it
  friend bool operator==(const fetched_offset&, const fetched_offset&) = default;
};
struct offsets_fetched {
  std::vector<fetched_offset> offsets;
  group_error error = group_error::none;
};

// The coordinator's question to a partition's leader, about the record before a committed offset.
struct epoch_question {
  std::string group;
  partition_key partition;
  offset next{0};
  leader_epoch stored = no_epoch, present = no_epoch; // with the offset; of the partition
};
struct found_epoch {
  epoch_question question;
  leader_epoch epoch = no_epoch; // no_epoch: the log has no such record
};

struct delete_offsets {
  std::string group;
  std::vector<std::pair<std::string, partition_key>> partitions; // with the topic's name
};
struct offsets_deleted {
  group_error error = group_error::none;
  std::vector<group_error> partitions; // as they were asked about
};

// -- queues (Kafka's share groups, KIP-932) ---

// Answer: consumer_group_heard.
struct share_heartbeat {
  static constexpr int32_t joins = 0, leaves = -1; // in place of an epoch

  std::string member;
  int32_t epoch = joins;
  std::optional<std::string> rack;
  std::optional<std::vector<std::string>> topics; // nullopt: as before
  std::string client_id = {}, client_host = {};
};

// Answer: queue_described.
struct describe_queue {};
struct queue_described {
  struct partition {
    offset start = no_offset, end = no_offset; // as in queue_progress
    leader_epoch epoch = no_epoch;
    int64_t open = 0;
    queue_progress progress = {};
  };
  group_error error = group_error::none;              // group_id_not_found: the name is a consumer group's
  std::map<partition_key, partition> partitions = {}; // those that were claimed or reset
  bool exists = false;
  share_settings settings = {};
  std::map<topic_id, int32_t> topics = {}; // as in queue_changed
  int32_t workers = 0;
  int64_t created = 0; // as in queue_changed
  letter_chooser chooser = {};
};

// Adds the topics to a queue that exists. With settings, it creates the queue instead, and changes none that exists.
// Answer: queue_opened, or a refusal.
struct open_queue {
  std::set<topic_id> topics;
  std::optional<share_settings> create_with = {};
  bool validate_only = false;
  bool is_restored = false; // the settings are from a backup
};
struct queue_opened {
  bool existed = false;
  std::set<topic_id> topics = {}; // all of the queue's
};

// Both need a queue without members and workers. Answer: group_acknowledged.
struct seek_queue {
  std::map<partition_key, offset> positions;
  bool must_exist = false;
  // From a backup: whole progress in place of positions, and the topics as in queue_changed.
  std::map<partition_key, queue_progress> restored = {};
  std::map<topic_id, int32_t> restored_topics = {};
  // Jobs below the positions still run if they are due after this time, or after now if that is earlier. no_timestamp: none does.
  timestamp keeps_due_after{INT64_MAX};
  std::map<partition_key, unretried_letters> letters = {}; // the front reads them, where may_revive_letters()
};
struct forget_queue_topics {
  std::set<topic_id> topics;
};

// A peer::queue_request is one of those for the coordinator. Its answer is a peer::queue_answer, or a refusal.
struct share_request {
  std::string group;
  std::variant<share_heartbeat, describe_queue, seek_queue, forget_queue_topics, peer::queue_request,
               open_queue>
      what;
  share_settings first_settings = {}; // if it creates the queue, they take the place of defaults
  letter_chooser first_chooser = {};  // likewise
};
struct group_refused {
  error why;
};

// -- groups ---

struct describe_group {
  std::string group;
};
enum class group_type : uint8_t {
  classic,    // one of the members assigns
  reconciled, // the coordinator does; Kafka's word is "consumer"
  share,      // a queue: every member has all partitions
};
struct group_description {
  struct member {
    std::string id;
    std::optional<std::string> instance;
    std::string client_id, client_host, metadata, assignment;
    // Not of a classic group:
    int32_t epoch = 0;
    std::optional<std::string> rack = {}, pattern = {};
    std::vector<std::string> topics = {};
    std::set<partition_key> owned = {}, target = {};
    bool is_classic = false; // it speaks the classic protocol
  };
  std::string state = "Dead"; // Kafka's word: there is no such group
  std::string protocol_type, protocol;
  int32_t generation = 0;
  std::vector<member> members;
  group_type type = group_type::classic;
};

struct list_groups {};
struct groups_listed {
  struct group {
    std::string id, protocol_type, state;
    group_type type = group_type::classic;
  };
  std::vector<group> groups;
};

// The committed offsets of all groups, page by page, with a proof of the epoch.
struct list_offsets {
  std::string from; // `next` of the page before; empty: the first page
};
struct offsets_listed {
  struct entry {
    std::string group;
    partition_key partition;
    offset next{0};
    std::string metadata;
  };
  std::vector<entry> offsets;
  std::string next; // empty: this is the last page
};

struct delete_group {
  std::string group;
};

struct group_acknowledged { // the answer to heartbeats and deletions
  group_error error = group_error::none;
};

using group_request =
    std::variant<join_group, sync_group, group_heartbeat, leave_group, consumer_group_heartbeat,
                 commit_offsets, fetch_offsets, delete_offsets, describe_group, list_groups, delete_group,
                 list_offsets, share_request, peer::find_floors>;
using group_answer =
    std::variant<group_acknowledged, group_joined, group_synced, group_left, consumer_group_heard,
                 offsets_committed, offsets_fetched, offsets_deleted, group_description, groups_listed,
                 offsets_listed, queue_described, peer::queue_answer, group_refused, queue_opened>;

} // namespace pessoa::protocol

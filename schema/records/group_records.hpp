// The topic of committed offsets has consumer groups as records, each a key with its newest value.
//
// The coordinator of a group (actors/group) writes them, and reads them when it begins. All changes of one
// decision are in one batch. Format and versions: docs/internals/formats/group-records.md.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/internal_topics.hpp"
#include "schema/records/queue_progress.hpp"
#include "schema/records/table_view.hpp"

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace pessoa {

// Carries no data. Once it is committed, its writer is known to have led the partition until then.
struct group_barrier {
  friend bool operator==(const group_barrier&, const group_barrier&) = default;
};

// Groups that are made from now on begin above this generation: one with the same name may have had them all.
struct generations_passed {
  int32_t highest = 0;
  friend bool operator==(const generations_passed&, const generations_passed&) = default;
};

struct group_changed {
  std::string group;
  int32_t generation = 0;
  std::string protocol_type, protocol; // "consumer", "range"
  std::string leader;                  // the member that assigns
  bool assigned = false;               // the members' assignments are those of this generation
  timestamp emptied = no_timestamp;    // when the last member went; -1: there are members
  friend bool operator==(const group_changed&, const group_changed&) = default;
};
struct group_removed {
  std::string group;
  friend bool operator==(const group_removed&, const group_removed&) = default;
};

struct group_member_changed {
  std::string group, member;
  std::optional<std::string> instance; // of a static member
  std::string client_id, client_host;
  int32_t session_ms = 0, rebalance_ms = 0;
  std::string assignment;    // as the leading member wrote it
  std::string metadata = {}; // for the group's protocol; empty in records of releases before 0.3
  friend bool operator==(const group_member_changed&, const group_member_changed&) = default;
};
struct group_member_removed {
  std::string group, member;
  friend bool operator==(const group_member_removed&, const group_member_removed&) = default;
};

// A member to whom the coordinator assigns: it speaks Kafka's newer protocol, or is in a group with one that does.
struct reconciled_member_changed {
  std::string group, member;
  std::optional<std::string> instance, rack; // the first: of a static member
  std::string client_id, client_host;
  int32_t rebalance_ms = 0;
  std::vector<std::string> topics; // that it wants, and those whose names match the pattern
  std::string pattern, assignor;   // empty: none
  int32_t epoch = 0, epoch_before = 0;
  std::set<partition_key> owned, revoking, target;
  int32_t session_ms = 0; // of a member that speaks the classic protocol; 0: it speaks the newer one
  friend bool operator==(const reconciled_member_changed&, const reconciled_member_changed&) = default;
};
struct reconciled_member_removed {
  std::string group, member;
  friend bool operator==(const reconciled_member_removed&, const reconciled_member_removed&) = default;
};

struct offset_committed {
  std::string group;
  partition_key partition;
  offset next{0};
  leader_epoch epoch = no_epoch; // of the last record that was read; -1: not told
  std::string metadata;          // the client's own words
  timestamp at = no_timestamp;
  friend bool operator==(const offset_committed&, const offset_committed&) = default;
};
struct offset_removed {
  std::string group;
  partition_key partition;
  friend bool operator==(const offset_removed&, const offset_removed&) = default;
};

// A topic as it was when the group first subscribed to it or had an offset in it. From feature level 6 on.
struct group_topic_noted {
  std::string group, name;
  topic_id topic = {};    // nil: it does not exist yet
  int32_t partitions = 0; // the group begins all further ones at their start
  friend bool operator==(const group_topic_noted&, const group_topic_noted&) = default;
};
struct group_topic_forgotten {
  std::string group, name;
  friend bool operator==(const group_topic_forgotten&, const group_topic_forgotten&) = default;
};

// An offset in an open transaction.
struct offset_pending {
  std::string group;
  partition_key partition;
  producer_id producer = no_producer;
  offset next{0};
  leader_epoch epoch = no_epoch;
  std::string metadata = {};
  timestamp at = no_timestamp;
  producer_epoch transaction_epoch{-1};
  int64_t order = 0; // among the pending offsets of this partition: the one accepted later is higher
  friend bool operator==(const offset_pending&, const offset_pending&) = default;
};
struct pending_offset_removed {
  std::string group;
  partition_key partition;
  producer_id producer = no_producer;
  friend bool operator==(const pending_offset_removed&, const pending_offset_removed&) = default;
};

// The last marker of a producer in this partition of the offsets topic.
struct last_marker_changed {
  producer_id producer = no_producer;
  producer_epoch epoch{-1};
  int64_t number = 0;
  timestamp at = no_timestamp;
  friend bool operator==(const last_marker_changed&, const last_marker_changed&) = default;
};
struct last_marker_removed {
  producer_id producer = no_producer;
  friend bool operator==(const last_marker_removed&, const last_marker_removed&) = default;
};

// A group that is a queue. No other group has its name.
struct queue_changed {
  std::string group;
  share_settings settings;
  std::map<topic_id, int32_t>
      topics;          // that it has read, each with its number of partitions at the first read
  int64_t created = 0; // tells it from earlier queues of its name; 0: from before feature level 6
  letter_chooser chooser = {};
  friend bool operator==(const queue_changed&, const queue_changed&) = default;
};
struct queue_removed {
  std::string group;
  friend bool operator==(const queue_removed&, const queue_removed&) = default;
};

struct progress_changed {
  std::string group;
  partition_key partition;
  int64_t claim = 0;                  // only its owner may store; 0: none
  leader_epoch claimed_in = no_epoch; // of the partition
  int64_t sequence = 0;               // of the last store under that claim
  std::string progress;               // an encoded queue_progress
  friend bool operator==(const progress_changed&, const progress_changed&) = default;
};
struct progress_removed {
  std::string group;
  partition_key partition;
  friend bool operator==(const progress_removed&, const progress_removed&) = default;
};

using group_record =
    std::variant<group_barrier, generations_passed, group_changed, group_removed, group_member_changed,
                 group_member_removed, offset_committed, offset_removed, reconciled_member_changed,
                 reconciled_member_removed, offset_pending, pending_offset_removed, last_marker_changed,
                 last_marker_removed, queue_changed, queue_removed, progress_changed, progress_removed,
                 group_topic_noted, group_topic_forgotten>;

using encoded_group_record = keyed_record;
encoded_group_record encode(const group_record& record);
// Errors: corrupt_data (not such a record), unsupported_version (of a newer release).
result<group_record> decode_group_record(byte_view key, std::optional<byte_view> value);

// The first byte of a key.
enum class group_record_kind : uint8_t {
  barrier = 0,
  generations = 1,
  group = 2,
  member = 3,
  offset = 4,
  reconciled_member = 5,
  pending_offset = 6,
  last_marker = 7,
  queue = 8,
  queue_progress = 9,
  noted_topic = 10,
  first_unknown = 11,
};
// The bytes with which all keys of this kind begin; and those of one group, and of no other.
std::string group_key_prefix(group_record_kind which);
std::string group_key_prefix(group_record_kind which, const std::string& group);

} // namespace pessoa

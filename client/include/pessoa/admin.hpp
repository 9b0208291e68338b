// Creates, changes, describes and deletes topics. Every function waits for its answer, up to
// "default.api.timeout.ms".
//
// Reads are repeated until then. Changes are repeated only while they were certainly not carried out; if the
// connection breaks after a change was sent, the error is unknown_result. A change that was answered is seen
// by every later call of this cluster object.
//
// Errors of all: timed_out (with last_causes), denied, shutting_down, disconnected and unknown_result (see
// above).
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

struct new_topic {
  std::string name;
  std::optional<int32_t> partitions; // none: the cluster's default
  std::optional<int32_t> replicas;   // none: min(3, nodes)
  std::map<std::string, std::string> config;
};

struct topic_change {
  std::string name;
  std::optional<int32_t> partitions;         // the new total
  std::map<std::string, std::string> config; // an empty value goes back to the default
};

struct partition_description {
  partition_info partition;
  int64_t log_start = -1;
  int64_t high_watermark = -1;
  int64_t log_end = -1;
  uint64_t bytes = 0;
  std::optional<client::error> error; // the leader could not be asked: the numbers are -1
};

struct topic_description {
  topic_info topic;
  std::vector<partition_description> partitions;
};

struct group_info {
  std::string id;
  std::string state;         // "Stable", "PreparingRebalance", "CompletingRebalance", "Empty"
  std::string protocol_type; // "consumer"; empty: it only has offsets
};
struct group_member {
  std::string id;
  std::string instance_id; // of a static member
  std::string client_id, host;
  std::vector<topic_partition> assignment;
};
struct group_offset {
  topic_partition at;
  int64_t committed = -1; // the next record to read
  std::string metadata;   // the client's own words
};
struct group_description {
  group_info group;
  int32_t epoch = 0; // rises with each sharing out of the partitions
  std::string protocol;
  std::vector<group_member> members;
  std::vector<group_offset> offsets; // in order of topic and partition
};

struct partition_verification {
  uint32_t replicas = 0; // that were read to their end
  uint64_t bytes = 0;
  std::vector<std::string> problems; // empty: all replicas are intact and equal
};

// One of the events that a node keeps; docs/cli.md lists the kinds.
struct node_event {
  int32_t recorded_by = -1;
  int64_t time_ms = 0; // since 1970, by the clock of that node
  int64_t index = -1;  // of the metadata log: the event's own record, or the newest that the node had applied
  std::string kind;    // "link_down", "fenced", "elected", "first_ack", "in_sync", ...
  bool from_metadata = false; // other nodes may report it too, with the same index, kind and node
  int32_t node = -1;          // that it is about; of a link, its other end
  std::string topic;          // empty: not about a partition
  int32_t partition = -1;
  int32_t epoch = -1;
  int64_t records = 0; // that were truncated
  std::string text;    // one sentence for people
};
struct event_position {
  uint64_t process = 0; // another number after each start of the node
  uint64_t sequence = 0;
};
struct event_page {
  std::vector<node_event> events; // oldest first
  event_position next;
  uint64_t missed = 0; // events before these that the node has discarded
  bool more = false;   // the next call will not wait
  std::optional<client::error>
      error; // the node could not be asked: there are no events, and `next` has not moved
};

// An actor of a node's supervision tree.
struct actor_info {
  std::string role; // supervisor, gateway, controller, peer, broker, replica, leader, coordinator, member
  int depth = 0;    // the supervisor has 0; an actor's parent is the last one before it with a lower depth
  std::optional<topic_partition> partition;
  std::optional<int32_t> epoch;      // the partition's leader epoch
  std::optional<int32_t> other_node; // that a peer stands for, or that a replica or controller follows
  std::string group;                 // of members
  uint32_t count = 1;                // the members of a group have one entry
};

class admin {
public:
  explicit admin(cluster on) : cluster_(std::move(on)) {}

  // Errors: topic_exists, invalid_topic_name, invalid_partitions, invalid_replication_factor, invalid_config.
  result<topic_info> create_topic(const new_topic& topic) const;
  // Error: unknown_topic.
  result<void> delete_topic(std::string_view name) const;
  // Errors: unknown_topic, invalid_partitions (fewer than now), invalid_config.
  result<topic_info> alter_topic(const topic_change& change) const;
  // Error: unknown_topic.
  result<topic_description> describe_topic(std::string_view name) const;
  // In order of name.
  result<std::vector<topic_info>> list_topics() const { return cluster_.topics(); }

  // Removes the records below `before` (none: all below the high watermark). Returns the new start of the
  // log. Errors: unknown_topic, unknown_partition, offset_out_of_range (above the high watermark).
  result<int64_t> delete_records(const topic_partition& at, std::optional<int64_t> before) const;

  // -- consumer groups ---
  // In order of id.
  result<std::vector<group_info>> list_groups() const;
  // Error: not_found.
  result<group_description> describe_group(std::string_view id) const;
  // Forgets the group and its offsets. Errors: not_found, invalid_argument (it has members).
  result<void> delete_group(std::string_view id) const;
  // Forgets the group's offsets in one topic; it may have members. Errors: unknown_topic, not_found (the group, or offsets
  // in this topic), invalid_argument (a member subscribes to the topic).
  result<void> delete_group_offsets(std::string_view id, std::string_view topic) const;
  // Lets the group go on at these offsets. Errors: invalid_argument (it has members), unknown_partition.
  result<void> seek_group(std::string_view id, const std::map<topic_partition, int64_t>& offsets) const;

  result<cluster_info> info() const { return cluster_.info(); }
  result<cluster_health> health() const { return cluster_.health(); }
  // Health reports a `pessoa recover`, and lost records, until this call. Error: not_found, if there is neither.
  result<void> acknowledge_recovery() const;
  // Reads every replica of the partition and compares them; takes as long as that does. A damaged replica is repaired
  // afterwards. Errors: unknown_topic, unknown_partition.
  result<partition_verification> verify(const topic_partition& at) const;
  // The events of a node after that position. If there are none, waits for one up to `wait`, and at most 10 s.
  // Error: not_found (no such node).
  result<event_page> events(int32_t node, event_position after = {},
                            std::chrono::milliseconds wait = {}) const;
  // The live actors of a node. Error: not_found (it is unknown or down).
  result<std::vector<actor_info>> actors(int32_t node) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client

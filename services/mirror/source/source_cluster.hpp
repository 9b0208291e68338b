// The cluster that a mirror reads, through Kafka's protocol: Apache Kafka 2.5 or later, Redpanda or Pessoa. It only reads.
//
// Calls block, and any number of threads may make them: each takes a connection to its broker that no other is using.
// A call is made once, and its caller repeats it. A call as a whole fails with
//   disconnected, timed_out        the source is unreachable;
//   wrong_cluster                  another cluster answers than at the first call;
//   denied, group_denied           the login or a right was refused;
//   unsupported_version            a broker is too old;
//   wrong_protocol, invalid_config, malformed_message   the settings do not fit the listener, or it is not Kafka's;
//   overloaded                     a quota holds the mirror back for longer than the timeout;
//   shutting_down                  after interrupt().
// The errors of a topic, partition or group are in its entry. All errors are fit to print, and have no secret.
#pragma once

#include "pessoa/admin.hpp"
#include "pessoa/error.hpp"
#include "schema/base/bytes.hpp"
#include "schema/host_port.hpp"
#include "schema/ids.hpp"
#include "schema/topic_ownership.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::mirror {

// Whether the same call may succeed later, perhaps after a new metadata(), without anybody changing a setting.
[[nodiscard]] bool is_transient(const client::error& why);

struct source_partition {
  int32_t leader = -1; // a broker; -1: none
  int32_t leader_epoch = -1;
};

struct source_topic {
  std::string name;
  topic_id id; // nil: the source has no topic ids (Redpanda before 2025, Kafka before 2.8)
  bool is_internal = false;
  std::vector<source_partition> partitions; // by index
  std::optional<client::error> error;       // unknown_topic, topic_denied, leader_not_available
};

struct source_metadata {
  std::string cluster_id;
  std::map<int32_t, host_port> brokers;
  std::vector<source_topic> topics; // by name
};

// A partition, as the last metadata() has shown it.
struct source_place {
  std::string topic;
  topic_id id;
  int32_t index = 0;
  int32_t leader = -1;
  int32_t leader_epoch = -1; // the broker refuses another one; -1: it does not check
};

struct source_fetch_item {
  source_place place;
  int64_t from = 0;
  // Of the batch before `from`. With -1, or before Fetch 12, the broker does not look for divergence.
  int32_t last_fetched_epoch = -1;
  std::optional<int32_t> bytes_max = {}; // in place of the request's partition_bytes_max
};

struct source_fetch {
  int32_t broker = -1;
  // Brokers fill the answer in this order, so the caller rotates it. Partitions of one topic should be neighbours.
  std::vector<source_fetch_item> items;
  bool read_committed = true;
  std::chrono::milliseconds wait_max{500}; // for the first byte
  // A first batch that is larger comes all the same.
  int32_t bytes_max = 8 << 20, partition_bytes_max = 8 << 20;
};

struct source_aborted_transaction {
  int64_t producer = -1;
  int64_t first_offset = 0;
};

// The source's log has the epoch `epoch` only up to `end`, which lies before the offset that was asked for.
struct source_divergence {
  int32_t epoch = -1;
  int64_t end = -1;
};

struct source_fetched {
  // not_leader, leader_not_available, fenced_leader_epoch, unknown_leader_epoch, unknown_topic, unknown_topic_id: look at
  // metadata() again. offset_out_of_range: look at offsets(). Also topic_denied, corrupt_message and others.
  std::optional<client::error> error;
  std::optional<source_divergence> divergence; // then there are no batches
  int64_t log_start = -1, high_watermark = -1, last_stable = -1;
  std::vector<source_aborted_transaction> aborted; // by first offset
  // Whole batches by their length fields, and otherwise unchecked: there may be holes between them, the first may begin
  // before the offset that was asked for, and old logs have the formats before magic 2.
  bytes batches;
};

enum class source_bound : uint8_t { start, end, last_stable }; // `end` is the high watermark

struct source_group {
  std::string name;
  std::string protocol_type; // "consumer", "connect", "share", ...; empty: it only stores offsets
  bool has_members = false;
};

struct source_commit {
  std::string topic;
  int32_t index = 0;
  int64_t position = 0;
  std::string metadata;
};

struct source_group_offsets {
  std::vector<source_commit> commits;
  // Partitions for which an open transaction has an offset. They are not in `commits`. Kafka names them here only if
  // they also have an earlier commit.
  std::vector<std::pair<std::string, int32_t>> unstable;
};

struct source_rule_name {
  std::string name;
  bool is_prefix = false;
};

class source_cluster {
public:
  // `addresses` is HOST:PORT[,HOST:PORT...], and `properties_file` is empty or has Kafka's client properties. Each request may take
  // `timeout`, and a fetch its wait_max more. Connects to nothing yet. Errors: invalid_argument, invalid_config.
  static client::result<std::unique_ptr<source_cluster>>
  open(const std::string& addresses, const std::string& properties_file, std::chrono::milliseconds timeout);
  ~source_cluster();

  // Of all topics that the user may describe, or of these. Creates none. The calls below know the brokers from it, and
  // make it themselves if nobody has. A broker's metadata may be a moment old.
  client::result<source_metadata> metadata(const std::optional<std::vector<std::string>>& topics = {});

  // One entry for each item, in their order. Records always belong to the topic with the item's id, else the entry has
  // unknown_topic_id: from Kafka 3.1 on the request has the id, and with older brokers, whose Fetch has only names, this
  // call asks the same broker for the ids after each answer. An item with a nil id gets the records of any topic of its name.
  client::result<std::vector<source_fetched>> fetch(const source_fetch& request);

  // One entry for each place, in their order, from its leader. A leader that fails makes only its own entries fail. The
  // request has only names, so this call checks the ids afterwards too. The entries' errors are those of a fetch.
  std::vector<client::result<int64_t>> offsets(const std::vector<source_place>& places, source_bound bound);

  // For each topic, in their order: all settings that have a value, whether it is the topic's own or a default.
  client::result<std::vector<client::result<std::map<std::string, std::string>>>>
  settings(const std::vector<std::string>& topics);
  // Likewise, as in topic_info. None where the source does not tell, as Kafka does not.
  struct writer_facts {
    std::optional<uint64_t> columns_digest = {};
    std::optional<topic_ownership> ownership = {};
  };
  client::result<std::vector<writer_facts>> writers(const std::vector<std::string>& topics);
  // Its JSON is empty if the topic has no description. Requires: the source has told a digest.
  client::result<client::published_columns> columns(const std::string& topic);

  // Of all brokers, by name. Fails if one broker does not answer, or is still loading its groups. Groups that the user may
  // not describe are left out by the source, without a word.
  client::result<std::vector<source_group>> groups();
  // With this right, no group is left out.
  client::result<bool> may_describe_cluster();
  // Of the access rules of all users; none if the source has no authorizer. Needs that right.
  client::result<std::vector<source_rule_name>> topics_in_rules();

  // For each group, in their order: its committed offsets of all topics. A group that does not exist has none. Without
  // `require_stable`, a partition with an offset in an open transaction has the commit before that.
  std::vector<client::result<source_group_offsets>> committed(const std::vector<std::string>& groups,
                                                              bool require_stable);

  // Ends the calls of all threads at once, and all later ones.
  void interrupt();

private:
  struct state;
  explicit source_cluster(std::unique_ptr<state> made);

  std::unique_ptr<state> state_;
};

} // namespace pessoa::mirror

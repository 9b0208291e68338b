// A scenario: the cluster, its clients and the faults, as values. Read from simulations/scenarios/*.toml, which are built
// into the command, or from a file of the user's.
#pragma once

#include "schema/base/result.hpp"
#include "simulations/run/fault.hpp"
#include "simulations/run/fault_kinds.hpp"
#include "simulations/world/sites.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sim {

struct fault_choice {
  std::string kind;
  uint32_t percent = 50; // of the seeds in which it happens at all
  std::optional<moment> after =
      {}; // it strikes whom this has just happened to; nullopt: anybody, at any time
  std::optional<int64_t> times = {}; // at most, in one seed; nullopt: as its kind has it
};

// Conditions that a run must meet beyond the checkers.
struct expectations {
  std::optional<world_time> write_pause_max;                         // workload/write_pauses.hpp
  std::optional<uint64_t> acknowledged_min, failed_max, doubled_max; // records
  // After the faults every client makes progress within this time, and no full disk has needed a restart.
  std::optional<world_time> recovery_within;
  std::optional<uint64_t> load_moves_max;
  // Of the mean traffic, on the busiest node in the last quarter of the load. Nothing may move for load in that quarter.
  std::optional<uint64_t> busiest_percent_max;
};

// Of one seed.
inline constexpr int64_t directories_max = 1000;

struct scenario {
  std::string name;
  std::string title;
  bool mixed = false;   // each seed draws all that follows (mixed.hpp)
  int64_t seconds = 30; // virtual, of the load
  int32_t nodes = 1;    // of the cluster
  int32_t joining = 0;  // of them, those that come when topics are there and clients at work
  int32_t older = 0;    // of them, those of an earlier release, which are upgraded one after the other
  int32_t leaving = 0;  // of them, those that are removed while clients work
  int32_t founders = 0; // of them, those in the --join list of all; not 0: only forming is simulated
  int32_t struck = 0;   // nodes that may be in trouble at a time; 0: as many as leave a majority
  site_layout sites;
  uint32_t bucket_percent = 0;   // of the seeds; concrete_scenario() makes it 0 or 100
  std::optional<loss_kind> loss; // only this loss of records is simulated
  int32_t topics = 2, partitions = 3;
  int32_t writers = 2, plain_writers = 1, readers = 2; // plain: without idempotence
  int32_t administrators = 0, churning_topics = 0; // clients that change topics, and topics that come and go
  // Of the administrators: change what a batch may weigh, and remove records, again and again.
  int32_t resizers = 0, removers = 0;
  int32_t column_publishers = 0; // rival publishers of the first topic's description
  int32_t claimants = 0;         // a source that claims new topics, and a stranger that writes to them
  // The topics of transactions serve only committed records, and their Kafka reader asks for read_uncommitted.
  int32_t uncommitted_readers = 0;
  // Topics of one leader that get a busy writer each. Swinging, as many of another leader take turns with them.
  int32_t hot_topics = 0, swinging_topics = 0;
  int32_t operators = 0; // moves partitions, drains nodes and changes replication factors
  int32_t kafka_writers = 0, kafka_readers = 0; // clients that speak Kafka's protocol
  int32_t kafka_short_writers = 0;              // they take a new producer id after each acknowledgement
  int32_t time_searchers = 0;                   // ask for the offsets of times that readers have seen
  int32_t hostile = 0;                          // clients that mean no good
  int32_t group_members = 0, group_kafka_members = 0; // of one consumer group, which come and go
  int32_t group_static_members = 0;   // likewise, and each has a name that its next process takes
  int32_t group_stale_committers = 0; // likewise, and they also commit for partitions that have moved away
  int32_t group_watchers = 0;         // that ask how far that group has come
  int32_t group_newer_members = 0;    // likewise, of Kafka's newer protocol
  int32_t compacted_topics = 0;       // with a writer of their own each
  // Transactional producers: ours, and Kafka's with the old protocol and with version 2.
  int32_t transactors = 0, kafka_old_transactors = 0, kafka_transactors = 0;
  int32_t backups = 0;         // a client that backs up their topics
  int32_t mirrors = 0;         // a client that fills, reads and promotes mirrors
  int32_t stream_workers = 0;  // of one application, with topics of its own
  int32_t table_workers = 0;   // of one continuous query over tables, likewise
  int32_t connect_workers = 0; // each with a source and two sinks
  int32_t view_workers = 0;
  int32_t queue_workers = 0; // of one queue, with a topic and a writer of its own
  int32_t key_clients = 0;   // of a topic with index.keys, beside two other writers
  int32_t lease_clients = 0; // of a topic with index.keys and a short retention
  int32_t timed_workers = 0; // of a topic with index.due, and its writer
  int32_t slow_readers = 0;  // a group and a queue, each with a compacted topic and its writer
  int32_t erasers = 0;       // a client with two tables, whose replaced values it searches for on the disks
  // Data directories that are driven alone, one after the other; then there is nothing else of all this.
  int64_t directories = 0, first_directory = 0;
  bool final_crash = true;                                        // before the last look
  bool draw_node = true, draw_topics = true, draw_clients = true; // settings; else all at their default
  // Fixed settings of nodes, topics and clients, by name; the others are drawn.
  std::map<std::string, std::string> node, topic, client;
  bool all_faults = true; // the file names none: every kind there is, in half of the seeds
  std::vector<fault_choice> faults;
  std::optional<std::vector<timeline_step>> timeline; // nothing is drawn then
  expectations expect;
  bool is_empty_file = false;

  // From the start of the load: when faults end.
  [[nodiscard]] world_time calm_begins() const;
  [[nodiscard]] bool wants_faults() const {
    return all_faults || !faults.empty() || (timeline && !timeline->empty());
  }
  [[nodiscard]] bool has_bucket() const { return bucket_percent > 0; }
  [[nodiscard]] bool has_transactions() const {
    return transactors + kafka_old_transactors + kafka_transactors + backups > 0;
  }
  [[nodiscard]] bool has_group() const {
    return group_members + group_kafka_members + group_newer_members + group_static_members
               + group_stale_committers
           > 0;
  }
  // A fault may take one copy of committed records, so nothing else may reduce them to one.
  [[nodiscard]] bool loses_copies() const {
    return std::ranges::any_of(faults, [](const fault_choice& one) { return takes_a_copy(one.kind); });
  }
  [[nodiscard]] int32_t struck_max() const { return struck > 0 ? struck : std::max(1, (nodes - 1) / 2); }
};

// The clients of a scenario, by the names that its file has for them, in the order in which --shrink leaves them out.
struct client_count {
  std::string_view name;
  int32_t scenario::*count;
  int32_t max;
};
const std::vector<client_count>& client_counts();

// Errors: invalid_argument with line, key and what is allowed.
result<scenario> parse_scenario(std::string_view name, std::string_view text);
// Those that are built in, in order of name.
const std::vector<scenario>& known_scenarios();
// A built-in one by its name, or else the file of that name. Errors: not_found with the names, those of parsing.
result<scenario> find_scenario(const std::string& name_or_file);

} // namespace pessoa::sim

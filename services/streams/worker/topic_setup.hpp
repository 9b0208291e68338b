// Before a worker joins: finds the inputs, compares the topology with the recorded one, and creates the missing topics.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/worker/client_parts.hpp"
#include "services/streams/worker/topology_record.hpp"

namespace pessoa::streams {

struct topic_layout {
  std::vector<int32_t> task_counts;                  // of each stage
  std::map<std::string, client::known_topic> topics; // inputs and internal ones
  client::known_topic topology_topic;
  std::vector<output_topic> outputs = {};
  std::map<std::string, client::topic_info> table_outputs = {}; // those with the results of tables
  std::vector<std::string> outputs_before_upgrade = {}; // they cannot serve only committed records yet
  std::set<std::string> compacted_outputs = {};
};

// The arguments outlive the routine. After an error that is not permanent it may be repeated.
routine<topic_layout> set_up_topics(cluster_access& cluster, const plan& of, const settings& options);

// Workers that start together do not see each other in the group, so the one that records its statement last wins.
// Error: invalid_config, for the others; and the cluster's.
routine<void> check_recorded_statement(cluster_access& cluster, const plan& of, const topic_layout& layout);

// Whether a topic that the set-up found is gone, or was created again. False while the cluster does not answer, and for
// a new output of a stream, which needs none of the earlier results.
routine<bool> was_deleted(cluster_access& cluster, const topic_layout& layout, std::string topic);

// Of a changelog, or else of a repartition.
std::map<std::string, std::string> internal_settings(bool compacted);

// Creates the topic APP.topology if it is missing, and reads it.
routine<client::known_topic> open_topology(cluster_access& cluster, std::string application,
                                           std::optional<int32_t> replicas, topology_record& recorded);

} // namespace pessoa::streams

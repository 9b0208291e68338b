// Before a worker joins: finds the inputs, compares the topology with the recorded one, and creates the missing topics.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "streams/core/plan.hpp"
#include "streams/worker/cluster_access.hpp"

namespace pessoa::streams {

struct topic_layout {
  std::vector<int32_t> task_counts;                  // of each stage
  std::map<std::string, client::known_topic> topics; // inputs and internal ones
};

// Asks for the topic now, and keeps its metadata up to date.
pending<client::known_topic> find_topic(cluster_access& cluster, const std::string& name);

// The arguments outlive the routine. After an error that is not permanent it may be repeated.
routine<topic_layout> set_up_topics(cluster_access& cluster, const plan& of, const settings& options);

} // namespace pessoa::streams

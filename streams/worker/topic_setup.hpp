// Before a worker joins: finds the inputs, compares the topology with the recorded one, and creates the missing topics.
#pragma once

#include "pessoa/streams/settings.hpp"
#include "streams/core/plan.hpp"
#include "streams/worker/client_parts.hpp"

namespace pessoa::streams {

struct topic_layout {
  std::vector<int32_t> task_counts;                  // of each stage
  std::map<std::string, client::known_topic> topics; // inputs and internal ones
};

// The arguments outlive the routine. After an error that is not permanent it may be repeated.
routine<topic_layout> set_up_topics(cluster_access& cluster, const plan& of, const settings& options);

// Whether a topic that the set-up found is gone, or was created again. False while the cluster does not answer.
routine<bool> was_deleted(cluster_access& cluster, const topic_layout& layout, std::string topic);

} // namespace pessoa::streams

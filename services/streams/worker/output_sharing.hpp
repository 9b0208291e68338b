// Lets an application's outputs serve only committed records. docs/internals/protocols/owners.md
#pragma once

#include "client/worker/topic_access.hpp"

#include <string>
#include <vector>

namespace pessoa::streams {

// False: the cluster lacks the feature level. Error also: topic_owned, unless the topic was handed to this application.
client::routine<bool> share_output(client::cluster_access& cluster, client::topic_info output,
                                   std::string application);
// Tries again until the cluster has the level.
client::routine<void> share_outputs_after_upgrade(client::cluster_access& cluster,
                                                  std::vector<std::string> outputs, std::string application);

} // namespace pessoa::streams

// Finds the topic of `produce`, and says so if it had to be created.
#pragma once

#include "pessoa/producer.hpp"
#include "tools/common/program/console.hpp"

namespace pessoa::cli {

// Without `create`, the cluster's own settings decide whether a missing topic is created. Error also: unknown_topic.
client::result<client::topic_info> find_topic_to_write(console& term, const client::cluster& cluster,
                                                       const client::producer& producer,
                                                       const std::string& name, bool create);

} // namespace pessoa::cli

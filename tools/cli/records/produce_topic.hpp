// Finds the topic of `produce`, and says so if it had to be created.
#pragma once

#include "pessoa/producer.hpp"
#include "services/program/console.hpp"

namespace pessoa::cli {

// Without `create`, the cluster's own settings decide whether a missing topic is created, unless it would lack the
// `needed` settings. Error also: unknown_topic.
client::result<client::topic_info> find_topic_to_write(program::console& term, const client::cluster& cluster,
                                                       const client::producer& producer,
                                                       const std::string& name, bool create,
                                                       const std::map<std::string, std::string>& needed = {});

// Error: topic_restoring, with the remedy, if the topic is a mirror that is not promoted. A producer would only wait.
client::result<void> check_not_mirror(const client::topic_info& topic);

} // namespace pessoa::cli

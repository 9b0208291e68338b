// For tools that make a queue match a description. Not installed.
#pragma once

#include "pessoa/cluster.hpp"

namespace pessoa::client {

// Adds topics to a queue, as a worker does. Errors: those of queue_admin::describe(), and unknown_topic.
result<void> add_topics_to_queue(const cluster& on, const std::string& queue,
                                 const std::vector<std::string>& topics);

} // namespace pessoa::client

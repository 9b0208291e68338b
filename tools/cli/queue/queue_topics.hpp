// The topics of a queue: those of its jobs, and that of its dead letters.
#pragma once

#include "pessoa/queue_admin.hpp"
#include "services/program/console.hpp"

#include <string>
#include <vector>

namespace pessoa::cli {

// Empty: it has none.
inline std::string letter_topic_of(const client::queue_description& queue) {
  const auto found = queue.config.find("errors.deadletterqueue.topic.name");
  return found == queue.config.end() ? "" : found->second;
}

inline void warn_of_compacted_jobs(program::console& term, const client::cluster& cluster,
                                   const std::vector<std::string>& topics) {
  for (const auto& name : topics)
    if (auto topic = cluster.topic(name);
        topic && topic->config["cleanup.policy"].find("compact") != std::string::npos)
      term.warn("topic " + name
                + " is compacted, so a job may be removed before it has run if a later one has the same key; "
                  "if every "
                  "job must run, use a topic with cleanup.policy=delete");
}

} // namespace pessoa::cli

// The topic of a queue's dead letters.
#pragma once

#include "pessoa/queue_admin.hpp"

#include <string>

namespace pessoa::cli {

// Empty: it has none.
inline std::string letter_topic_of(const client::queue_description& queue) {
  const auto found = queue.config.find("errors.deadletterqueue.topic.name");
  return found == queue.config.end() ? "" : found->second;
}

} // namespace pessoa::cli

// The time within which a table's replaced and deleted values have to leave every copy.
#pragma once

#include "pessoa/cluster.hpp"
#include "schema/topic_config.hpp"

#include <tuple>

namespace pessoa::client {

[[nodiscard]] inline int64_t erasure_bound_ms(const topic_info& topic) {
  topic_config config;
  for (const auto* key : {"min.compaction.lag.ms", "max.compaction.lag.ms"})
    if (topic.config.contains(key))
      std::ignore = config.set(key, topic.config.at(key)); // the node has checked it
  return config.erasure_ms();
}

} // namespace pessoa::client

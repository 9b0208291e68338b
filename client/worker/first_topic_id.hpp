// The id of the topic that first had a record: after a restore, a former one. With the partition and the offset it names the
// record for good.
#pragma once

#include "client/worker/reader_position.hpp"

namespace pessoa::client {

[[nodiscard]] inline const std::string& first_topic_id(const topic_info& topic, int32_t partition,
                                                       int64_t offset) {
  if (is_unpromoted(topic)) return topic.origins.front().id;
  const auto* first = &topic.id;
  for (const auto& origin : topic.origins)
    if (offset < end_in(origin.ends, partition)) first = &origin.id;
  return *first;
}

} // namespace pessoa::client

// The bounds and times of consumer groups.
#pragma once

#include "schema/seams/clock.hpp"

#include <cstddef>
#include <optional>

namespace pessoa::protocol {

struct group_settings {
  duration session_timeout_min = std::chrono::seconds{1};
  duration session_timeout_max = std::chrono::minutes{30};
  // The first members of a group are often started together: so long it waits for one more.
  duration first_join_delay = std::chrono::milliseconds{500};
  // Both count from the moment when the last member went.
  std::optional<duration> offsets_retention = {}; // nullopt: they go with their group or topic
  duration empty_group_retention =
      std::chrono::hours{24 * 7}; // of a group without offsets, unless the other is set
  // A topic that a group with members no longer subscribes to keeps its offsets at least this long, or for the retention
  // if that is shorter: its only subscriber may just be restarting.
  duration unsubscribed_grace = std::chrono::hours{24};
  size_t groups_max = 100'000;             // of one coordinator
  size_t members_max = 5'000;              // of one group
  size_t metadata_bytes_max = 4u << 20;    // of one group: what its members say about themselves
  size_t assignment_bytes_max = 2u << 20;  // of one group
  size_t offset_metadata_bytes_max = 4096; // of one committed offset, as in Kafka

  // -- groups in which the coordinator assigns: it also sets the members' timeouts ---
  duration consumer_session = std::chrono::seconds{45}; // Kafka's group.consumer.session.timeout.ms
  duration heartbeat_min = std::chrono::seconds{1}, heartbeat_max = std::chrono::seconds{5};
  size_t queues_max = 10'000;      // of one coordinator, which keeps them in memory
  size_t queue_topics_max = 1'000; // that one member subscribes to
  // Of transactional producers in one partition of the offsets topic, as for any partition.
  size_t producers_max = 10'000;
  duration producer_expiry = std::chrono::hours{24};
};

} // namespace pessoa::protocol

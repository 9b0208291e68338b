// Makes the destination's topics follow the source's: new topics and partitions, settings, and log starts.
#pragma once

#include "services/mirror/mirror_context.hpp"

namespace pessoa::mirror {

// Offsets that the source still has, but that have expired, and are gone in the copy.
struct expired_offsets {
  client::topic_partition at;
  int64_t start = 0, end = 0;
};

struct topic_pass {
  std::vector<client::error> problems; // their messages name the topics; topic_exists: it needs the user
  std::vector<std::string> missing;    // selected topics that were not created
  std::vector<std::string> promoted;   // selected topics that were promoted before
  std::vector<expired_offsets> expired;
  source_metadata source;
};

enum class missing_topics : uint8_t { create, leave };

// One at a time. Each copy of the source that is selected becomes one of the mirror's, also if its topic is gone.
client::result<topic_pass> copy_topics(mirror_context& mirror, missing_topics missing);

} // namespace pessoa::mirror

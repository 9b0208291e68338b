// Makes the destination's topics follow the source's: new topics and partitions, settings, and log starts.
#pragma once

#include "tools/cli/mirror/mirror_context.hpp"

namespace pessoa::cli {

struct topic_pass {
  std::vector<client::error> problems; // of single topics, which their messages name
  std::vector<std::string> missing;    // selected topics that were not created
  std::vector<std::string> promoted;   // selected topics that were promoted before
  source_metadata source;
};

enum class missing_topics : uint8_t { create, leave };

// One at a time. Each copy of the source that is selected becomes one of the mirror's, also if its topic is gone.
client::result<topic_pass> copy_topics(mirror_context& mirror, missing_topics missing);

} // namespace pessoa::cli

// The rules for topics that were restored from a cut. docs/internals/protocols/backup.md
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

// The first offset above `from` at which topic_id_at() may change; INT64_MAX if there is none.
[[nodiscard]] int64_t next_id_change(const sink_partition& partition, int64_t from);

struct source_history {
  const client::topic_info& positions;
  std::string written_id; // of the topic in question, as stored with the positions; may be empty
  bool has_positions = false;
};

// For a topic that a source is about to write, and whose id is not stored with its positions. Returns a warning, if any.
// Error: blocked, if the topic was restored to another moment than the positions.
result<std::optional<std::string>> check_written_topic(const std::string& connector,
                                                       const source_history& history,
                                                       const client::topic_info& written);

} // namespace pessoa::connect

// Tells a log from a later one of the same name, at a source without topic ids. The mirror remembers one batch of the log, its
// anchor, and reads it again after each fetch: if it is still there, the fetch has read the same log.
#pragma once

#include "services/mirror/source/source_cluster.hpp"

namespace pessoa::mirror {

struct log_anchor {
  int64_t last_offset = 0;
  uint32_t crc = 0;
  int32_t size = 0;
  friend bool operator==(const log_anchor&, const log_anchor&) = default;
};

// The last of the source's batches that begins below `end`, or else the first. None if there is no batch.
[[nodiscard]] std::optional<log_anchor> anchor_in(byte_view batches, int64_t end);

struct anchored_log {
  source_place place;
  log_anchor anchor;
};

// For each log, whether the source returns its anchor. Compaction, retention or an error may also be why it does not, so
// only a comparison of records can tell more. Requires: all have one leader.
[[nodiscard]] std::vector<bool> find_anchors(source_cluster& source, const std::vector<anchored_log>& logs);

} // namespace pessoa::mirror

// The file manifest.json of a backup: the topics, which part of which file belongs to them, and the queues.
// docs/internals/formats/backup.md.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/base/result.hpp"
#include "schema/records/queue_progress.hpp"
#include "schema/topic_ownership.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::backup {

struct saved_file {
  uint32_t generation = 0; // of its file; rises when the log is copied anew
  int64_t start = 0, end = 0;
  uint64_t bytes = 0; // of the file that belong to this backup; an interrupted run may have written more
  uint32_t crc32c = 0;
};

struct saved_partition {
  saved_file stable; // up to the first transaction that was open at the cut; a later run continues it
  std::optional<saved_file> tail = {}; // from there on; each run copies it anew

  // Retention may have passed the beginning of the tail during the copy, and a log has no holes.
  [[nodiscard]] int64_t start() const {
    return tail && tail->start > stable.end ? tail->start : stable.start;
  }
  [[nodiscard]] int64_t end() const { return tail ? tail->end : stable.end; }
  [[nodiscard]] uint64_t bytes() const { return stable.bytes + (tail ? tail->bytes : 0); }
};

enum class file_kind : uint8_t { stable, tail };

struct saved_offset {
  int32_t partition = 0;
  int64_t committed = 0;
  std::string metadata;
};
using saved_groups = std::map<std::string, std::vector<saved_offset>>; // by group id

// How far one queue has come in a topic.
struct saved_queue_topic {
  int32_t first_partitions = 0;                    // as in client::stored_queue_topic
  std::map<int32_t, queue_progress> progress = {}; // by partition, as for_restore() leaves it
  std::map<topic_id, std::string> letter_topics =
      {}; // the names for the retry marks, as far as the cluster has told them
};

struct saved_topic {
  std::string name, id;
  int64_t saved_at_ms = 0; // before its first record was read
  int32_t replicas = 1;
  std::map<std::string, std::string> config;
  std::vector<saved_partition> partitions;
  saved_groups groups;
  std::string cut = {};                                 // empty: the backup was not one moment
  std::vector<client::topic_origin> origins = {};       // that the topic had itself
  std::map<std::string, saved_queue_topic> queues = {}; // by name
  std::optional<client::published_columns> columns = {};
  topic_ownership ownership = {};

  [[nodiscard]] std::string file_name(size_t partition, uint32_t generation, file_kind kind) const;
  // For a topic that is restored from it.
  [[nodiscard]] std::vector<client::topic_origin> restored_origins() const;
  // Not 0. The same for two backups in which the topic has the same content.
  [[nodiscard]] uint64_t fingerprint() const;
};

// Moves each offset that is beyond the end of its partition back to that end. Returns a sentence for each.
std::vector<std::string> limit_group_offsets(saved_topic& topic);

struct manifest {
  std::string cluster;
  std::map<std::string, saved_topic> topics;         // by name
  std::map<std::string, share_settings> queues = {}; // likewise; all that have progress in a topic are here
};

// Empty: the queue has none.
std::string dead_letter_topic_in(const share_settings& settings);

std::string encode_manifest(const manifest& backup);
// Errors: corrupt_data, unsupported_version.
result<manifest> decode_manifest(std::string_view text);

} // namespace pessoa::backup

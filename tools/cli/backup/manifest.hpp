// The file manifest.json of a backup: the topics, and which part of which file belongs to them. docs/internals/formats/backup.md.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace pessoa::cli {

struct saved_partition {
  uint32_t generation = 0; // of its file; rises when the log is copied anew
  int64_t start = 0, end = 0;
  uint64_t bytes = 0; // of the file that belong to this backup; an interrupted run may have written more
  uint32_t crc32c = 0;
};

struct saved_offset {
  int32_t partition = 0;
  int64_t committed = 0;
  std::string metadata;
};
using saved_groups = std::map<std::string, std::vector<saved_offset>>; // by group id

struct saved_topic {
  std::string name, id;
  int64_t saved_at_ms = 0; // before its first record was read
  int32_t replicas = 1;
  std::map<std::string, std::string> config;
  std::vector<saved_partition> partitions;
  saved_groups groups;

  [[nodiscard]] std::string file_name(size_t partition, uint32_t generation) const;
  // Not 0. The same for two backups in which the topic has the same content.
  [[nodiscard]] uint64_t fingerprint() const;
};

// Moves each offset that is beyond the end of its partition back to that end. Returns a sentence for each.
std::vector<std::string> limit_group_offsets(saved_topic& topic);

struct manifest {
  std::string cluster;
  std::map<std::string, saved_topic> topics; // by name
};

std::string encode_manifest(const manifest& backup);
// Errors: corrupt_data, unsupported_version.
result<manifest> decode_manifest(std::string_view text);

} // namespace pessoa::cli

// The objects that describe a cluster in its archive, and their keys: catalogs, the offsets of groups, and receipts.
// docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/metadata/term_history.hpp"
#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/records/stored_columns.hpp"
#include "schema/topic_ownership.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

// -- keys ---

std::string archive_folder(const archive_id& archive);             // "ARCHIVE/"
std::string catalog_folder(const archive_id& archive);             // "ARCHIVE/catalog/"
std::string groups_folder(const archive_id& archive);              // "ARCHIVE/groups/"
std::string probe_folder(const archive_id& archive, node_id node); // "ARCHIVE/probe/NODE/"
// Higher indexes sort last.
std::string catalog_key(const archive_id& archive, const log_position& position);
// nullopt if the key names no catalog of the archive.
std::optional<log_position> position_of_catalog(const archive_id& archive, std::string_view key);
// Of one partition of the offsets topic.
std::string groups_key(const archive_id& archive, partition_id partition);
std::optional<partition_id> partition_of_groups(const archive_id& archive, std::string_view key);
// Beside the partition's folder, so that it is deleted with the topic.
std::string receipt_key(const archive_id& archive, const partition_key& partition);

// -- catalogs ---

struct catalog_topic {
  topic_id id;
  std::string name;
  int32_t partitions = 0;
  int16_t wanted_replicas = 0;
  std::map<std::string, std::string> config = {}; // that differs from the defaults
  bool restoring = false, mirror = false;         // restore_mark::running and ::mirror
  shared_columns columns = {};
  topic_ownership ownership = {}; // without an unchecked claim
  friend bool operator==(const catalog_topic&, const catalog_topic&) = default;
};

struct catalog {
  archive_id archive;
  cluster_id cluster;
  log_position position;
  timestamp written = no_timestamp;
  std::vector<catalog_topic> topics = {}; // by name, the internal ones included
  friend bool operator==(const catalog&, const catalog&) = default;
};

std::vector<uint8_t> encode_catalog(const catalog& content);
// Of a whole object. The caller compares archive and position with the key. Errors: corrupt_data, unsupported_version.
result<catalog> decode_catalog(byte_view data);

// -- groups ---

struct saved_offset {
  std::string group;
  partition_key partition;
  offset next{0};
  std::string metadata = {};
  friend bool operator==(const saved_offset&, const saved_offset&) = default;
};

struct saved_groups {
  timestamp written = no_timestamp;
  std::vector<saved_offset> offsets = {};
  friend bool operator==(const saved_groups&, const saved_groups&) = default;
};

// All kinds of objects begin with their kind, their version, and the CRC-32C of the rest.
inline constexpr size_t catalog_header_bytes = 9;

std::vector<uint8_t> encode_saved_groups(const saved_groups& content);
// Of a whole object. Errors: corrupt_data, unsupported_version.
result<saved_groups> decode_saved_groups(byte_view data);

// -- receipts ---

// Names a partition's newest object, to which no other object refers. It may be older than that object, but never newer.
struct upload_receipt {
  int64_t object = -1;
  offset end{0};
  friend bool operator==(const upload_receipt&, const upload_receipt&) = default;
};
inline constexpr size_t receipt_bytes_max = 64;

std::vector<uint8_t> encode_receipt(const upload_receipt& content);
// Of a whole object. Errors: corrupt_data, unsupported_version.
result<upload_receipt> decode_receipt(byte_view data);

} // namespace pessoa::protocol

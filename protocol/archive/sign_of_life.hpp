// Signs of life: each node overwrites a small object at a fixed interval, so that a restore can tell whether the archive's
// cluster still runs. No clocks are compared: the restore watches whether one changes. docs/internals/protocols/catalogs.md
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/records/sign_of_life.hpp"

#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

std::string signs_folder(const archive_id& archive);           // "ARCHIVE/alive/"
std::string sign_key(const archive_id& archive, node_id node); // ... "NODE"

// A sign with what only nodes read. It exposes the loss of objects to which no other refers.
struct stored_sign : sign_of_life {
  std::map<partition_key, leader_epoch> epochs = {}; // in which the node found the ends in `uploaded`
  std::set<partition_id> groups = {}; // the partitions of the offsets topic whose objects have offsets
  friend bool operator==(const stored_sign&, const stored_sign&) = default;
};

std::vector<uint8_t> encode_sign(const stored_sign& sign);
// Of a whole object. Errors: corrupt_data, unsupported_version.
result<stored_sign> decode_sign(byte_view data);

struct signed_upload {
  leader_epoch epoch = no_epoch;
  offset end{0};
};
// The upload that the partition's last leader has reported.
[[nodiscard]] signed_upload last_signed_upload(const std::vector<stored_sign>& signs,
                                               const partition_key& partition);

// From the beginning of one renewal to that of the next. A node writes its first sign as soon as it has found the archive's catalog.
[[nodiscard]] duration sign_interval(duration upkeep_interval, duration bucket_interval);

} // namespace pessoa::protocol

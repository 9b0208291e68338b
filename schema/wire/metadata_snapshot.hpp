// A snapshot of the metadata as bytes: the same on disk and between nodes. docs/internals/formats/metadata-snapshot.md shows them.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/records/metadata_records.hpp"

#include <vector>

namespace pessoa::wire {

struct metadata_snapshot {
  offset end;                           // it replaces the metadata log below this
  leader_epoch last_term;               // of the record before `end`
  std::vector<metadata_record> records; // of protocol::metadata_image::summary()
  friend bool operator==(const metadata_snapshot&, const metadata_snapshot&) = default;
};

std::vector<uint8_t> encode_snapshot(const metadata_snapshot& snapshot);
// Errors: corrupt_data (damaged or cut short), unsupported_version.
result<metadata_snapshot> decode_snapshot(byte_view data);

} // namespace pessoa::wire

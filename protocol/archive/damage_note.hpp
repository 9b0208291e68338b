// The object in which a leader keeps the damage that it has found in a partition's objects, for its successors and its
// followers. docs/internals/protocols/bucket.md
#pragma once

#include "protocol/archive/object_format.hpp"

namespace pessoa::protocol {

// A part of an object that a request reads.
struct object_part {
  enum class kind : uint8_t { header, length, blocks };
  object_number number = 0;
  kind what = kind::header;
  offset begin{0}, end{0}; // of its records; empty for the header
  friend bool operator==(const object_part&, const object_part&) = default;
};

struct damaged_part {
  object_part part;
  std::string why;
  friend bool operator==(const damaged_part&, const damaged_part&) = default;
};

using damage_note = std::vector<damaged_part>;
inline constexpr size_t damaged_parts_max = 100, damage_note_bytes_max = 1U << 20U;

std::string damage_note_key(const archive_id& archive, const partition_key& partition);
std::vector<uint8_t> encode_damage_note(const damage_note& note);
// Errors: corrupt_data, unsupported_version.
result<damage_note> decode_damage_note(byte_view data);

} // namespace pessoa::protocol

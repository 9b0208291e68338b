// The objects in which a partition lies in the bucket, and their keys. docs/internals/formats/bucket.md
#pragma once

#include "schema/batch/marker.hpp"
#include "schema/ids.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

using object_number = int64_t;

inline constexpr size_t object_bytes_max = 16U << 20U; // of batches, unless one is larger
inline constexpr size_t block_bytes_max = 1U << 20U;   // likewise
inline constexpr size_t object_blocks_max = 256;
inline constexpr size_t object_header_bytes_max = 16U << 10U;
inline constexpr size_t abandoned_ranges_max = 256;

// -- keys ---

std::string topics_folder(const archive_id& archive);                              // "ARCHIVE/topics/"
std::string topic_folder(const archive_id& archive, const topic_id& topic);        // ... "TOPICID/"
std::string partition_folder(const archive_id& archive, const partition_key& key); // ... "PARTITION/"
// Higher numbers sort first.
std::string object_key(const archive_id& archive, const partition_key& key, object_number number);
// Of a key in `folder`; nullopt if it names no object.
std::optional<object_number> number_of_key(std::string_view folder, std::string_view key);

// -- the header ---

// Objects of a history that the log has lost.
struct abandoned_range {
  object_number first = 0, last = 0;
  timestamp last_append = no_timestamp;
  friend bool operator==(const abandoned_range&, const abandoned_range&) = default;
};

struct block_entry {
  offset end{0};
  uint32_t position = 0, size = 0; // behind the header
  timestamp max_time = no_timestamp;
  uint32_t crc = 0;
  friend bool operator==(const block_entry&, const block_entry&) = default;
};

// Identifies the batch that ends at some offset.
struct batch_mark {
  leader_epoch epoch = no_epoch;         // no_epoch: the writer did not have it
  std::optional<uint32_t> checksum = {}; // of the record at its last offset; nullopt: that is gone
  friend bool operator==(const batch_mark&, const batch_mark&) = default;
};

struct object_header {
  archive_id archive;
  partition_key key;
  object_number number = 0;
  leader_epoch writer_epoch{0};
  offset base{0}, end{0};
  batch_mark last = {};
  offset start{0};                             // the log start
  object_number first = 0;                     // of the path
  std::vector<abandoned_range> abandoned = {}; // ascending
  // Along the path, with the objects that it has had before `first`:
  uint64_t total_bytes = 0;   // of the blocks
  uint64_t removed_bytes = 0; // of them, before `first`
  timestamp max_time = no_timestamp, max_append = no_timestamp;
  std::vector<block_entry> blocks = {};

  // The first offset of a block, or of the object.
  [[nodiscard]] offset begin(size_t block = 0) const {
    return block == 0 ? std::max(base, start) : blocks[block - 1].end;
  }
  [[nodiscard]] uint64_t blocks_bytes() const {
    return blocks.empty() ? 0 : uint64_t{blocks.back().position} + blocks.back().size;
  }
  [[nodiscard]] size_t encoded_size() const;
  friend bool operator==(const object_header&, const object_header&) = default;
};

std::vector<uint8_t> encode_object_header(const object_header& header);
// Of the first bytes of an object. The caller compares the identity with the key. Errors: corrupt_data, unsupported_version.
result<object_header> decode_object_header(byte_view data);

// -- blocks ---

struct object_block {
  bytes batches;
  std::vector<aborted_range> aborted; // all that overlap them
};

// Of the `entry.size` bytes at `header.encoded_size() + entry.position`. Error: corrupt_data.
result<object_block> decode_block(const bytes& data, const block_entry& entry);

// Collects the blocks of one object.
class object_builder {
public:
  explicit object_builder(size_t expected_bytes);

  // Requires: whole batches that follow the earlier ones, and fewer than object_blocks_max blocks so far.
  void add(const object_block& block, timestamp append_time);
  [[nodiscard]] size_t blocks() const { return entries_.size(); }
  [[nodiscard]] size_t batch_bytes() const { return batch_bytes_; }
  // Requires: blocks() > 0.
  [[nodiscard]] const batch_header& last_batch() const { return last_batch_; }

  // Adds the blocks to a header that describes an empty object, and returns the whole object.
  bytes finish(object_header& header) &&;

private:
  std::vector<uint8_t> data_; // begins with room for the header
  std::vector<block_entry> entries_;
  batch_header last_batch_;
  size_t batch_bytes_ = 0;
  timestamp max_append_ = no_timestamp;
};

} // namespace pessoa::protocol

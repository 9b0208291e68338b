// The end of a segment: what the next frame is chained to, when it gets an index entry, and how frames are
// cut off. Shared by the writer, recovery and truncation.
#pragma once

#include "persistence/log/frame_walk.hpp"
#include "persistence/log/segment_list.hpp"

namespace pessoa::persistence {

struct segment_tail {
  std::optional<uint32_t> last_crc;     // of the last frame's header
  uint64_t last_indexed = 0;            // position of the newest index entry
  std::optional<index_entry> unindexed; // an entry for the last frame, if the index has none
  bool index_soon = false; // a producer snapshot ends here, so a start will seek to the next frame

  // Accounts for the frame at `position`: extends the facts of `to`, and adds an index entry if one is due.
  // Unless it may block, an entry that the index cannot take at once is left to the next frame.
  void add_frame(segment_entry& to, const frame_view& view, uint64_t position, const log_settings& settings,
                 bool may_block = true);
  [[nodiscard]] bool is_entry_due(uint64_t position, const log_settings& settings) const;
  // The next frame is the first of a new segment. The chain of CRCs continues.
  void begin_segment();
};

void extend(segment_facts& facts, const frame_view& view, uint64_t position);

// The index entry that seals a segment.
index_entry end_entry_of(const segment_facts& facts);

// Removes the index entries at or above `end`. Returns the position of the last one that stays, or 0.
uint64_t truncate_index(segment_index& index, offset end);

// The header CRC of the segment's last frame; nullopt if it has none or is damaged. Closes the segment.
result<std::optional<uint32_t>> last_crc_of(const segment_entry& entry, const partition_key& key);

// Overwrites [from, end) with zeros.
result<void> wipe(random_file& file, uint64_t from, uint64_t end);
// Wipes the bytes from `from` to the file's `size`, syncs, and truncates the file to `from`.
result<void> wipe_and_cut(random_file& file, uint64_t from, uint64_t size);

// "PATH is damaged at byte N: DEFECT"
std::string describe_damage(const segment& file, uint64_t position, frame_defect defect);

} // namespace pessoa::persistence

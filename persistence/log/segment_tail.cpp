#include "persistence/log/segment_tail.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::persistence {

void segment_tail::add_frame(segment_entry& to, const frame_view& view, uint64_t position,
                             const log_settings& settings, bool may_block) {
  index_entry entry{view.header.base, position, to.facts.max_time, to.facts.last_append, index_kind::frame};
  const bool due = is_entry_due(position, settings);
  index_soon = false;
  if (due && may_block) to.file->index().add(entry);
  const bool added = due && (may_block || to.file->index().add_in_memory(entry));
  if (added) last_indexed = position;
  unindexed = added ? std::nullopt : std::optional{entry};
  extend(to.facts, view, position);
}

bool segment_tail::is_entry_due(uint64_t position, const log_settings& settings) const {
  const auto interval = static_cast<uint64_t>(settings.index_interval_bytes) / (index_soon ? 16 : 1);
  return position == 0 || position - last_indexed >= interval;
}

void segment_tail::begin_segment() {
  unindexed.reset();
  last_indexed = 0;
}

void extend(segment_facts& facts, const frame_view& view, uint64_t position) {
  if (position == 0) facts.first_append = view.header.append_time;
  facts.size = position + view.header.frame_length;
  facts.end = view.next_offset();
  facts.max_time = std::max(facts.max_time, view.batch.max_timestamp);
  facts.last_append = std::max(facts.last_append, view.header.append_time);
}

index_entry end_entry_of(const segment_facts& facts) {
  return {facts.end, facts.size, facts.max_time, facts.last_append, index_kind::end};
}

uint64_t truncate_index(segment_index& index, offset end) {
  auto entries = index.entries();
  size_t kept = 0;
  while (kept < entries.size() && entries[kept].at < end)
    ++kept;
  index.keep(kept);
  return kept == 0 ? 0 : entries[kept - 1].position;
}

result<std::optional<uint32_t>> last_crc_of(const segment_entry& entry, const partition_key& key) {
  PESSOA_TRY(auto file, entry.file->file());
  walk_start from{0, entry.base(), std::nullopt};
  if (entry.facts.end > entry.base())
    if (auto indexed = entry.file->index().find(entry.facts.end - 1);
        indexed && indexed->kind == index_kind::frame)
      from = {indexed->position, indexed->at, std::nullopt};
  auto pass = [](const frame_view&, uint64_t, byte_view) { return true; };
  PESSOA_TRY(auto walked, walk_frames(*file, key, from, entry.facts.size, walk_depth::heads, pass));
  entry.file->release();
  // Without it the chain between two segments is not checked; damage there is found when it is read.
  if (walked.position != entry.facts.size) return std::optional<uint32_t>{};
  return walked.last_crc;
}

result<void> wipe(random_file& file, uint64_t from, uint64_t end) {
  const std::vector<uint8_t> zeros(std::min<uint64_t>(end - from, 64u << 10));
  for (auto at = from; at < end; at += zeros.size())
    PESSOA_CHECK(file.write_at(at, byte_view{zeros}.first(std::min<uint64_t>(zeros.size(), end - at))));
  return {};
}

// When a file grows, a crash may leave old blocks visible in the new part. The frames that are cut here could
// then appear again, in the right place behind the right frame. So all of them are overwritten with zeros
// first. One is not enough: the journal may restore exactly the frame that the next one is chained to.
result<void> wipe_and_cut(random_file& file, uint64_t from, uint64_t size) {
  PESSOA_CHECK(wipe(file, from, size));
  PESSOA_CHECK(file.sync());
  return file.truncate(from);
}

std::string describe_damage(const segment& file, uint64_t position, frame_defect defect) {
  return file.path() + " is damaged at byte " + std::to_string(position) + ": " + to_string(defect);
}

} // namespace pessoa::persistence

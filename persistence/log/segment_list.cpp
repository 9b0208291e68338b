#include "persistence/log/segment_list.hpp"

#include <algorithm>

namespace pessoa::persistence {

// -- lookup ---

uint64_t segment_list::size_bytes() const {
  uint64_t size = 0;
  for (auto& entry : entries_)
    size += entry.facts.size;
  return size;
}

std::optional<size_t> segment_list::index_of(offset at) const {
  auto next = std::upper_bound(
      begin(), end(), at, [](offset wanted, const segment_entry& entry) { return wanted < entry.base(); });
  if (next == begin()) return std::nullopt;
  return static_cast<size_t>(next - begin()) - 1;
}

std::optional<segment_entry> segment_list::first_ending_above(offset at) const {
  for (auto& entry : entries_)
    if (entry.facts.end > at) return entry;
  return std::nullopt;
}

size_t segment_list::count_below(offset start) const {
  size_t count = 0;
  while (count + 1 < size() && entries_[count].facts.end <= start)
    ++count;
  return count;
}

std::vector<segment_entry> segment_list::sealed_below(offset end) const {
  std::vector<segment_entry> sealed;
  for (size_t i = 0; i + 1 < size() && entries_[i].base() < end; ++i)
    sealed.push_back(entries_[i]);
  return sealed;
}

std::optional<size_t> segment_list::find_sealed(std::span<const segment_entry> wanted) const {
  auto same_file = [](const segment_entry& a, const segment_entry& b) { return a.file == b.file; };
  auto first =
      static_cast<size_t>(std::search(begin(), end(), wanted.begin(), wanted.end(), same_file) - begin());
  if (first + wanted.size() >= size()) return std::nullopt;
  return first;
}

// -- retention and compaction ---

std::optional<offset> segment_list::expired_end(const log_settings& settings, timestamp now,
                                                offset limit) const {
  auto bytes_left = size_bytes();
  std::optional<offset> end;
  for (auto& entry : entries_) {
    auto& facts = entry.facts;
    if (facts.size == 0 || facts.end > limit) break;
    // By append time: timestamps that clients set can neither keep nor delete records (failures N5).
    auto age = now - facts.last_append;
    bool old = settings.retention_ms >= 0 && age > settings.retention_ms;
    bool large = &entry != &active() && settings.retention_bytes >= 0
                 && bytes_left - facts.size >= static_cast<uint64_t>(settings.retention_bytes);
    if (!old && !large) break;
    bytes_left -= facts.size;
    end = facts.end;
  }
  return end;
}

compaction_backlog segment_list::backlog(offset compacted_end, offset limit, timestamp written_by) const {
  compaction_backlog out;
  out.begin = out.end = compacted_end;
  if (empty()) return out;
  // A start reads only the last time of a closed segment.
  const auto begun = [](const segment_facts& facts) {
    return facts.first_append == no_timestamp ? facts.last_append : facts.first_append;
  };
  out.first_base = entries_.front().base();
  out.first_time = begun(entries_.front().facts);
  out.active_base = active().base();
  if (active().facts.size > 0) out.active_time = begun(active().facts);
  for (size_t i = 0; i + 1 < size(); ++i) {
    auto& facts = entries_[i].facts;
    if (facts.end <= out.begin) {
      out.clean_bytes += facts.size;
      continue;
    }
    if (facts.end > limit || facts.last_append > written_by) break;
    if (out.dirty_bytes == 0) out.oldest = begun(facts);
    out.dirty_bytes += facts.size;
    out.end = facts.end;
  }
  return out;
}

// -- changes ---

void segment_list::drop_first(size_t count) {
  PESSOA_ASSERT(count <= size(), count, size());
  entries_.erase(begin(), begin() + static_cast<ptrdiff_t>(count));
}

void segment_list::keep_first(size_t count) {
  PESSOA_ASSERT(count <= size(), count, size());
  entries_.resize(count);
}

void segment_list::replace(size_t first, size_t count, segment_entry by) {
  PESSOA_ASSERT(count > 0 && first + count <= size(), first, count, size());
  entries_[first] = std::move(by);
  auto at = begin() + static_cast<ptrdiff_t>(first);
  entries_.erase(at + 1, at + static_cast<ptrdiff_t>(count));
}

} // namespace pessoa::persistence

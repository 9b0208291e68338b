#include "persistence/log/page_cache.hpp"

#include "persistence/log/segment.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <bit>

namespace pessoa::persistence {

namespace {

constexpr uint64_t range_bytes_max = 4u << 20;
constexpr int evictions_per_job = 64;

// Adds to a range_queue, and drops the ranges of deleted segments whenever its size reaches a power of two: with small segments
// they would take much memory before the budget is used up. `last` is a segment's number for this queue.
template <class Queue, class Range>
void add_and_prune(Queue& queue, Range range, segment_pages& pages, uint64_t segment_pages::*last) {
  constexpr size_t pruned_size_min = 64;
  const auto size_before = queue.ranges.size();
  pages.*last = queue.add(std::move(range), pages.*last);
  const auto size = queue.ranges.size();
  if (size == size_before || size < pruned_size_min || !std::has_single_bit(size)) return;
  if (std::ranges::none_of(queue.ranges, [](const Range& each) { return each.file.expired(); })) return;
  auto number = queue.first_number;
  for (auto& each : std::exchange(queue.ranges, {})) {
    if (const auto file = each.file.lock()) {
      if (auto& newest = file->pages().*last; newest == number)
        newest = queue.first_number + queue.ranges.size();
      queue.ranges.push_back(std::move(each));
    } else {
      queue.bytes -= each.bytes.end - each.bytes.begin;
    }
    ++number;
  }
}

} // namespace

page_cache::page_cache(evictor evict, thread_pool& pool, uint64_t budget_bytes)
    : evict_(std::move(evict)), pool_(pool) {
  read_.budget = budget_bytes / 8;
  written_.budget = budget_bytes - read_.budget;
}

uint64_t page_cache::range_queue::add(cached_range range, uint64_t last) {
  const auto size = range.bytes.end - range.bytes.begin;
  bytes += size;
  range.began = std::exchange(clock, clock + size);
  if (last >= first_number) {
    auto& open = ranges[last - first_number];
    const bool small = open.bytes.end - open.bytes.begin < std::min(range_bytes_max, budget / 16);
    // A range is evicted as a whole, so its end must not be much younger than its beginning.
    if (open.bytes.end == range.bytes.begin && small && range.began - open.began < budget / 4) {
      open.bytes.end = range.bytes.end;
      open.next = range.next;
      return last;
    }
  }
  ranges.push_back(std::move(range));
  return first_number + ranges.size() - 1;
}

page_cache::cached_range page_cache::range_queue::pop() {
  auto oldest = std::move(ranges.front());
  ranges.pop_front();
  ++first_number;
  bytes -= oldest.bytes.end - oldest.bytes.begin;
  return oldest;
}

void page_cache::written(const std::shared_ptr<segment>& file, byte_range bytes, offset next,
                         const std::weak_ptr<segment_sync>& log) {
  std::lock_guard lock{mutex_};
  auto& pages = file->pages();
  pages.cached_from = std::min(pages.cached_from, bytes.begin);
  add_and_prune(written_, cached_range{file, bytes, log, next}, pages, &segment_pages::last_written);
  start_evicting();
}

bool page_cache::read(const std::shared_ptr<segment>& file, byte_range bytes) {
  std::lock_guard lock{mutex_};
  auto& pages = file->pages();
  note_reader(pages, bytes);
  if (bytes.begin >= pages.cached_from) return false;
  PESSOA_PROBE("cold_read");
  add_and_prune(read_, cached_range{file, {bytes.begin, std::min(bytes.end, pages.cached_from)}}, pages,
                &segment_pages::last_read);
  start_evicting();
  return true;
}

bool page_cache::holds(segment& file, uint64_t position) const {
  std::lock_guard lock{mutex_};
  return position >= file.pages().cached_from;
}

page_cache::usage page_cache::current_usage() const {
  std::lock_guard lock{mutex_};
  return {written_.bytes + read_.bytes, read_.clock, written_.clock};
}

// -- readers ---

void page_cache::note_reader(segment_pages& pages, byte_range bytes) const {
  if (has_active_reader(pages) && bytes.begin > pages.reader_position) return; // a faster one
  pages.reader_position = bytes.end;
  pages.reader_seen = written_.clock;
}

bool page_cache::has_active_reader(const segment_pages& pages) const {
  return pages.reader_position != UINT64_MAX && written_.clock - pages.reader_seen < written_.budget / 2;
}

// -- eviction ---

std::optional<page_cache::cached_range> page_cache::next_victim() {
  if (read_.is_full()) return read_.pop();
  while (written_.is_full()) {
    auto oldest = written_.pop();
    const auto file = oldest.file.lock();
    if (!file) continue;
    auto& pages = file->pages();
    const bool awaited = has_active_reader(pages) && pages.reader_position >= pages.cached_from
                         && pages.reader_position < oldest.bytes.end;
    if (!awaited || std::exchange(oldest.had_second_turn, true)) {
      pages.cached_from = std::max(pages.cached_from, oldest.bytes.end);
      return oldest;
    }
    written_.bytes += oldest.bytes.end - oldest.bytes.begin;
    written_.ranges.push_back(std::move(oldest));
  }
  return std::nullopt;
}

void page_cache::start_evicting() {
  if (evicting_ || !(written_.is_full() || read_.is_full())) return;
  evicting_ = true;
  pool_.post([this] { evict_some(); });
}

// A job ends with its first sync, so that commits get the thread in between.
void page_cache::evict_some() {
  bool has_synced = false;
  for (int count = 0; count < evictions_per_job && !has_synced; ++count) {
    std::unique_lock lock{mutex_};
    const auto victim = next_victim();
    if (!victim) break;
    lock.unlock();
    if (const auto log = victim->log.lock()) {
      auto synced = log->synced_end();
      has_synced = synced.ok() && *synced < victim->next;
      if (has_synced) {
        PESSOA_PROBE("synced_for_eviction");
        synced = log->sync();
      }
      // The log reports its failure itself. Its pages may be the only copy.
      if (!synced.ok()) continue;
    }
    if (const auto file = victim->file.lock()) evict_(file->path(), victim->bytes);
  }
  std::lock_guard lock{mutex_};
  evicting_ = false;
  start_evicting();
}

} // namespace pessoa::persistence

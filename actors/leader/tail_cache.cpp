#include "actors/leader/tail_cache.hpp"

#include "schema/batch/record_batch.hpp"

#include <algorithm>
#include <atomic>
#include <memory>

namespace pessoa::actors {

namespace {

std::atomic<size_t> total_bytes{0};

// The position in a commit's data at which a batch begins at `at`.
std::optional<size_t> position_in(const persistence::read_batches& commit, offset at) {
  if (at == commit.next) return commit.data.size();
  size_t position = 0;
  auto reached = commit.first;
  while (reached < at && position < commit.data.size()) {
    const auto header = parse_batch_header(commit.data.view().subspan(position)).value();
    position += header.size();
    reached = header.next_offset();
  }
  return reached == at ? std::optional{position} : std::nullopt;
}

} // namespace

bool tail_cache::has_spare_memory() { return total_bytes < total_bytes_max / 2; }

void tail_cache::add(const std::vector<persistence::frame_input>& frames, offset high_watermark) {
  size_t size = 0;
  for (auto& frame : frames)
    size += frame.batch.size();
  const auto fits = [&] {
    return commits_.size() < commits_max && bytes_ + size <= bytes_max
           && total_bytes + size <= total_bytes_max;
  };
  // A quarter at a time, because the others are moved.
  while (!fits() && !commits_.empty() && commits_.front().next <= high_watermark)
    drop_below(std::min(commits_[commits_.size() / 4].next, high_watermark));
  if (!fits()) return;
  auto& commit = commits_.emplace_back();
  commit.first = parse_batch_header(frames.front().batch).value().base_offset;
  commit.first_append_time = frames.front().append_time;
  // A copy, because a batch pins its whole request and that request's share of the memory budget.
  const auto data = std::make_shared_for_overwrite<uint8_t[]>(size);
  auto* end = data.get();
  for (auto& frame : frames) {
    const auto header = parse_batch_header(frame.batch).value();
    commit.next = header.next_offset();
    if (header.transactional() || header.record_count == 0) plain_from_ = std::max(plain_from_, commit.next);
    end = std::copy_n(frame.batch.data(), frame.batch.size(), end);
    commit.append_time = std::max(commit.append_time, frame.append_time);
  }
  commit.data = {data, byte_view{data.get(), size}};
  bytes_ += size;
  total_bytes += size;
}

std::optional<persistence::read_batches> tail_cache::read(offset from, offset limit,
                                                          size_t read_bytes_max) const {
  const auto begin = std::ranges::upper_bound(commits_, from, {}, &persistence::read_batches::next);
  if (begin == commits_.end() || from >= limit) return std::nullopt;
  auto last = begin;
  persistence::read_batches out{{}, from, limit, last->append_time};
  out.first_append_time = begin->first_append_time;
  size_t size_before_last = 0;
  while (last->next < limit) {
    const auto& before = *last++;
    if (last == commits_.end() || last->first != before.next) return std::nullopt;
    size_before_last += before.data.size();
    out.append_time = std::max(out.append_time, last->append_time);
  }
  const auto skipped = position_in(*begin, from), in_last = position_in(*last, limit);
  if (!skipped || !in_last) return std::nullopt;
  const auto size = size_before_last + *in_last - *skipped;
  if (size > read_bytes_max) return std::nullopt;
  // A part is copied: a slice would keep more memory than its reader is charged for.
  if (begin == last && size == begin->data.size()) return *begin;
  const auto data = std::make_shared_for_overwrite<uint8_t[]>(size);
  size_t filled = 0;
  for (auto commit = begin; filled < size; ++commit) {
    const auto rest = commit->data.view().subspan(commit == begin ? *skipped : 0);
    const auto count = std::min(rest.size(), size - filled);
    std::copy_n(rest.data(), count, data.get() + filled);
    filled += count;
  }
  out.data = {data, byte_view{data.get(), size}};
  return out;
}

void tail_cache::drop_below(offset end) {
  auto kept = commits_.begin();
  for (; kept != commits_.end() && kept->next <= end; ++kept) {
    bytes_ -= kept->data.size();
    total_bytes -= kept->data.size();
  }
  commits_.erase(commits_.begin(), kept);
}

void tail_cache::clear() {
  if (!commits_.empty()) drop_below(commits_.back().next);
}

} // namespace pessoa::actors

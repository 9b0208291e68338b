#include "actors/leader/tail_cache.hpp"

#include "schema/batch/record_batch.hpp"

#include <algorithm>
#include <atomic>

namespace pessoa::actors {

namespace {

std::atomic<size_t> total_bytes{0};

void append(std::vector<uint8_t>& to, byte_view data) { to.insert(to.end(), data.begin(), data.end()); }

} // namespace

void tail_cache::add(const std::vector<persistence::frame_input>& frames) {
  size_t size = 0;
  for (auto& frame : frames)
    size += frame.batch.size();
  if (commits_.size() == commits_max || bytes_ + size > bytes_max || total_bytes + size > total_bytes_max)
    return;
  auto& commit = commits_.emplace_back();
  commit.first = parse_batch_header(frames.front().batch).value().base_offset;
  commit.next = parse_batch_header(frames.back().batch).value().next_offset();
  // A copy, because a batch pins its whole request and that request's share of the memory budget.
  std::vector<uint8_t> data;
  data.reserve(size);
  for (auto& frame : frames) {
    append(data, frame.batch);
    commit.append_time = std::max(commit.append_time, frame.append_time);
  }
  commit.data = bytes::take(std::move(data));
  bytes_ += size;
  total_bytes += size;
}

std::optional<persistence::read_batches> tail_cache::read(offset from, offset limit,
                                                          size_t read_bytes_max) const {
  auto begin = std::find_if(commits_.begin(), commits_.end(), [&](auto& c) { return c.first == from; });
  auto end = begin;
  persistence::read_batches out{{}, from, from};
  size_t size = 0;
  for (; end != commits_.end() && end->first == out.next && out.next < limit; ++end) {
    out.next = end->next;
    out.append_time = std::max(out.append_time, end->append_time);
    size += end->data.size();
  }
  if (begin == end || out.next != limit || size > read_bytes_max) return std::nullopt;
  if (end - begin == 1) return *begin;
  std::vector<uint8_t> data;
  data.reserve(size);
  std::for_each(begin, end, [&](auto& commit) { append(data, commit.data); });
  out.data = bytes::take(std::move(data));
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

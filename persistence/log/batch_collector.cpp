#include "persistence/log/batch_collector.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// From this length on, a read for each frame costs less than moving its batch.
constexpr size_t large_frame_bytes = 40u << 10;
constexpr size_t first_read_bytes = 4u << 10;
constexpr size_t chunk_bytes = 128u << 10;

} // namespace

batch_collector::batch_collector(const random_file& file, uint64_t begin, uint64_t end, size_t bytes_max,
                                 bool in_one_read)
    : file_(file), position_(begin), end_(end), in_one_read_(in_one_read),
      capacity_(std::min<uint64_t>(end - begin, std::max(bytes_max, chunk_bytes / 2)) + frame_alignment
                + frame_head_size),
      ahead_(in_one_read ? capacity_ : first_read_bytes),
      buffer_(std::make_shared_for_overwrite<uint8_t[]>(capacity_)), unread_(buffer_.get(), 0) {}

result<byte_view> batch_collector::head() { return fill(position_, frame_head_size, ahead_); }

result<byte_view> batch_collector::body(const frame_header& header) {
  unread_ = unread_.subspan(frame_header_size);
  const size_t bytes = header.frame_length - frame_header_size;
  if (position_ + header.frame_length > end_) return byte_view{};
  if (collected_ == 0 && bytes + frame_head_size > capacity_) {
    capacity_ = bytes + frame_head_size;
    auto larger = std::make_shared_for_overwrite<uint8_t[]>(capacity_);
    std::ranges::copy(unread_, larger.get());
    unread_ = {larger.get(), unread_.size()};
    buffer_ = std::move(larger);
  }
  return fill(position_ + frame_header_size, bytes, read_ahead_after(header));
}

void batch_collector::keep(const frame_header& header) {
  auto* place = buffer_.get() + collected_;
  if (unread_.data() != place) std::memmove(place, unread_.data(), header.batch_length);
  collected_ += header.batch_length;
  unread_ = unread_.subspan(header.frame_length - frame_header_size);
  position_ += header.frame_length;
  ahead_ = read_ahead_after(header);
}

void batch_collector::skip(const frame_header& header) {
  unread_ = unread_.subspan(std::min<size_t>(header.frame_length, unread_.size()));
  position_ += header.frame_length;
  ahead_ = read_ahead_after(header);
}

bytes batch_collector::finish() && {
  const byte_view batches{buffer_.get(), collected_};
  // A small part of a large buffer would keep all of it in memory.
  return collected_ * 4 < capacity_ ? bytes::copy(batches) : bytes{std::move(buffer_), batches};
}

size_t batch_collector::read_ahead_after(const frame_header& header) const {
  if (in_one_read_) return capacity_;
  return header.frame_length >= large_frame_bytes ? frame_head_size : chunk_bytes;
}

result<byte_view> batch_collector::fill(uint64_t file_position, size_t bytes, size_t ahead) {
  if (unread_.size() < bytes) {
    auto* place = buffer_.get() + collected_;
    const auto had = unread_.size();
    std::memmove(place, unread_.data(), had);
    const auto wanted = std::min<uint64_t>({bytes + ahead, capacity_ - collected_, end_ - file_position});
    PESSOA_TRY(const auto got, file_.read_at(file_position + had, place + had, wanted - had));
    unread_ = {place, had + got};
  }
  return byte_view{unread_}.first(std::min(bytes, unread_.size()));
}

} // namespace pessoa::persistence

// Reads the batches of consecutive frames into one buffer, without the frame headers between them.
//
// A large batch is read to its place, together with the head of the next frame. Small ones are read many at a time, and
// moved together while they are in the processor's cache. Checks nothing.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "persistence/log/frame.hpp"

namespace pessoa::persistence {

class batch_collector {
public:
  // Over the frames in [begin, end) of `file`. Only the first batch may exceed `bytes_max`. `in_one_read`: for a part of the
  // file that is not in the page cache.
  batch_collector(const random_file& file, uint64_t begin, uint64_t end, size_t bytes_max, bool in_one_read);

  // Of the present frame.
  [[nodiscard]] uint64_t position() const { return position_; }
  [[nodiscard]] size_t collected_bytes() const { return collected_; }

  // These two return fewer bytes than they should if the file ends there. A view holds until the next call.
  result<byte_view> head();
  // Its batch and padding. Requires: head() before; keep() or nothing after.
  result<byte_view> body(const frame_header& header);
  // Both go on to the next frame.
  void keep(const frame_header& header);
  void skip(const frame_header& header);

  [[nodiscard]] bytes finish() &&;

private:
  // Makes `bytes` from `file_position` on the unread part, and reads up to `ahead` more.
  result<byte_view> fill(uint64_t file_position, size_t bytes, size_t ahead);
  [[nodiscard]] size_t read_ahead_after(const frame_header& header) const;

  const random_file& file_;
  uint64_t position_, end_;
  bool in_one_read_;
  size_t capacity_;
  size_t ahead_; // of a head
  std::shared_ptr<uint8_t[]> buffer_;
  size_t collected_ = 0;
  std::span<uint8_t> unread_; // in the buffer, behind the collected batches
};

} // namespace pessoa::persistence

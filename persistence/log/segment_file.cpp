#include "persistence/log/segment_file.hpp"

#include "persistence/log/open_segments.hpp"

namespace pessoa::persistence {

segment_file::segment_file(std::unique_ptr<random_file> file, bool synced) : file_(std::move(file)) {
  if (synced) covered_ = writes_.load();
  open_segments::of_process().count(1);
}

segment_file::~segment_file() { open_segments::of_process().count(-1); }

result<void> segment_file::write_at(uint64_t position, std::span<const byte_view> parts) {
  auto done = file_->write_at(position, parts);
  ++writes_; // whatever came of it
  return done;
}

result<void> segment_file::truncate(uint64_t size) {
  auto done = file_->truncate(size);
  ++writes_;
  return done;
}

result<void> segment_file::sync() {
  auto before = writes_.load();
  auto done = file_->sync();
  covered_ = done.ok() ? before : 0;
  return done;
}

result<size_t> segment_file::read_at(uint64_t position, uint8_t* into, size_t size) const {
  return file_->read_at(position, into, size);
}

result<uint64_t> segment_file::size() const { return file_->size(); }

} // namespace pessoa::persistence

#include "persistence/log/write_behind.hpp"

#include "persistence/log/segment_file.hpp"
#include "persistence/log/segment_tail.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::persistence {

write_behind::write_behind(storage_env& env, std::string path, uint64_t bytes_max)
    : env_(env), path_(std::move(path)), bytes_max_(bytes_max) {}

bool write_behind::take(uint64_t bytes) {
  const std::lock_guard lock{mutex_};
  is_small_ = is_small_ || bytes_ + bytes > reserved_ / 2;
  if (bytes_ + bytes > reserved_) return false;
  bytes_ += bytes;
  return true;
}

void write_behind::give_back(uint64_t bytes) {
  const std::lock_guard lock{mutex_};
  bytes_ -= bytes;
}

void write_behind::enlist(std::weak_ptr<segment_file> file) {
  const std::lock_guard lock{mutex_};
  files_.push_back(std::move(file));
}

// Requires: mutex_ held.
uint64_t write_behind::next_size() const {
  constexpr uint64_t first_bytes = 256U << 10;
  return std::min(std::max(2 * reserved_, first_bytes), bytes_max_);
}

write_behind::needs write_behind::take_needs(uint64_t spare_bytes) {
  const std::lock_guard lock{mutex_};
  const auto growth = next_size() - reserved_;
  const bool grows = is_small_ && growth > 0 && growth <= spare_bytes;
  return {.has_frames = !files_.empty(),
          .write_all = bytes_ > bytes_max_ / 2 && !std::exchange(writing_all_, true),
          .grow = grows && !std::exchange(growing_, true)};
}

void write_behind::write_all() {
  std::unique_lock lock{mutex_};
  const auto files = std::exchange(files_, {});
  lock.unlock();
  for (const auto& each : files) {
    const auto file = each.lock();
    if (!file) continue;
    file->delist();
    static_cast<void>(file->write_buffered());
  }
  lock.lock();
  writing_all_ = false;
}

void write_behind::grow() {
  std::unique_lock changing{file_mutex_};
  std::unique_lock lock{mutex_};
  const auto from = reserved_, to = next_size();
  lock.unlock();
  const auto extended = extend_file(from, to);
  lock.lock();
  if (extended) reserved_ = to;
  is_small_ = growing_ = false;
  lock.unlock();
  changing.unlock();
  if (!extended) release();
}

// The file system sets the space aside when it takes the write, so no sync is needed.
result<void> write_behind::extend_file(uint64_t from, uint64_t to) {
  has_file_ = true;
  PESSOA_TRY(const auto file, env_.open_file(path_, open_mode::create));
  return wipe(*file, from, to);
}

bool write_behind::release() {
  std::unique_lock changing{file_mutex_};
  std::unique_lock lock{mutex_};
  reserved_ = 0;
  const auto files = files_;
  lock.unlock();
  if (!std::exchange(has_file_, false)) return false;
  // A file that cannot be removed only takes space; the next start tries again.
  static_cast<void>(env_.remove_file(path_));
  changing.unlock();
  // At once, before other writes take the space.
  for (const auto& each : files)
    if (const auto file = each.lock()) static_cast<void>(file->try_write_buffered());
  return true;
}

} // namespace pessoa::persistence

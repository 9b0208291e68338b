// Segments whose files are open, of all logs of this process: when descriptors run short, some unused ones are closed.
//
// One list for the process, because its limit of open files is one. Without a limit nothing is closed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

namespace pessoa::persistence {

class segment;

class open_segments {
public:
  static open_segments& of_process();

  // More than `count` files are not open at a time, as long as some are not in use.
  void set_max(size_t count) { max_ = count; }

  // Closes what has to go before another file is opened.
  void make_room();
  void opened(const std::shared_ptr<segment>& which);
  void closed(const segment* which);
  // Called when one of a segment's two files is opened or closed.
  void count(ptrdiff_t change) { files_ += static_cast<size_t>(change); }
  // Syncs and closes up to `most` unused segments. Returns how many.
  size_t close_unused(size_t most);

  // The time of a use, as the number of segments opened so far.
  [[nodiscard]] uint64_t turn() const { return turn_.load(std::memory_order_relaxed); }

private:
  std::atomic<size_t> max_{SIZE_MAX};
  std::atomic<size_t> files_{0};
  std::atomic<uint64_t> turn_{0};
  std::mutex mutex_; // never held while a segment's is taken
  std::map<const segment*, std::weak_ptr<segment>> open_;
};

} // namespace pessoa::persistence

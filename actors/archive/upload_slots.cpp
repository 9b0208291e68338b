#include "actors/archive/upload_slots.hpp"

#include "actors/memory_waiters.hpp"
#include "protocol/archive/object_format.hpp"

#include <algorithm>
#include <mutex>

namespace pessoa::actors {

class upload_slots::state : public std::enable_shared_from_this<state> {
public:
  explicit state(size_t slots) : slots_(slots) {}

  [[nodiscard]] size_t used() const {
    const std::lock_guard lock{mutex_};
    return used_;
  }

  void take(std::function<void(ticket)> granted) {
    std::unique_lock lock{mutex_};
    if (closed_) return;
    waiting_.add(1, std::move(granted));
    grant(lock);
  }

  void close() {
    std::deque<memory_waiters<ticket>::waiter> dropped;
    const std::lock_guard lock{mutex_};
    closed_ = true;
    dropped = waiting_.take_all();
  }

private:
  void release() {
    std::unique_lock lock{mutex_};
    --used_;
    grant(lock);
  }

  void grant(std::unique_lock<std::mutex>& lock) {
    waiting_.grant(lock, [this](uint64_t /*one*/) -> ticket {
      if (used_ == slots_) return nullptr;
      ++used_;
      return {this, [me = weak_from_this()](void* /*unowned*/) {
                if (const auto self = me.lock()) self->release();
              }};
    });
  }

  const size_t slots_;
  mutable std::mutex mutex_;
  size_t used_ = 0;
  memory_waiters<ticket> waiting_;
  bool closed_ = false;
};

upload_slots::upload_slots(uint64_t memory_bytes)
    : object_bytes_(std::clamp<uint64_t>(memory_bytes, 1, protocol::object_bytes_max)),
      state_(std::make_shared<state>(std::clamp<uint64_t>(memory_bytes / object_bytes_, 1, slots_max))) {}

uint64_t upload_slots::bytes_in_use() const { return state_->used() * object_bytes_; }

void upload_slots::take(std::function<void(ticket)> granted) { state_->take(std::move(granted)); }

void upload_slots::close() { state_->close(); }

} // namespace pessoa::actors

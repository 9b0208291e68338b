#include "actors/archive/upload_slots.hpp"

#include "protocol/archive/object_format.hpp"

#include <algorithm>
#include <deque>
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
    waiting_.push_back(std::move(granted));
    grant(lock);
  }

  void close() {
    decltype(waiting_) dropped;
    const std::lock_guard lock{mutex_};
    closed_ = true;
    dropped.swap(waiting_);
  }

private:
  void release() {
    std::unique_lock lock{mutex_};
    --used_;
    grant(lock);
  }

  void grant(std::unique_lock<std::mutex>& lock) {
    if (std::exchange(granting_, true)) return;
    while (!waiting_.empty() && used_ < slots_) {
      auto granted = std::move(waiting_.front());
      waiting_.pop_front();
      ++used_;
      lock.unlock();
      std::exchange(granted, nullptr)(ticket{this, [me = weak_from_this()](void* /*unowned*/) {
                                               if (const auto self = me.lock()) self->release();
                                             }});
      lock.lock();
    }
    granting_ = false;
  }

  const size_t slots_;
  mutable std::mutex mutex_;
  size_t used_ = 0;
  std::deque<std::function<void(ticket)>> waiting_;
  bool granting_ = false; // a ticket that is dropped at once must not lead to recursion
  bool closed_ = false;
};

upload_slots::upload_slots(uint64_t memory_bytes)
    : object_bytes_(std::clamp<uint64_t>(memory_bytes, 1, protocol::object_bytes_max)),
      state_(std::make_shared<state>(std::clamp<uint64_t>(memory_bytes / object_bytes_, 1, slots_max))) {}

uint64_t upload_slots::bytes_in_use() const { return state_->used() * object_bytes_; }

void upload_slots::take(std::function<void(ticket)> granted) { state_->take(std::move(granted)); }

void upload_slots::close() { state_->close(); }

} // namespace pessoa::actors

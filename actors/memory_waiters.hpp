// Callbacks that wait for a share of some memory, and get it in the order of their arrival. The owner's mutex guards it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <utility>

namespace pessoa::actors {

template <class Ticket>
class memory_waiters {
public:
  struct waiter {
    uint64_t size = 0;
    std::function<void(Ticket)> granted;
  };

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  void add(uint64_t size, std::function<void(Ticket)> granted) {
    waiting_.push_back({size, std::move(granted)});
  }
  // Destroy them without the lock: a callback may hold a ticket.
  [[nodiscard]] std::deque<waiter> take_all() { return std::exchange(waiting_, {}); }

  // `try_take(size)` runs with the lock, and returns null if there is no room. The callbacks run without it.
  template <class TryTake>
  void grant(std::unique_lock<std::mutex>& lock, TryTake try_take) {
    if (std::exchange(granting_, true)) return;
    while (!waiting_.empty()) {
      Ticket ticket = try_take(waiting_.front().size);
      if (ticket == nullptr) break;
      auto granted = std::move(waiting_.front().granted);
      waiting_.pop_front();
      lock.unlock();
      std::exchange(granted, nullptr)(std::move(ticket));
      lock.lock();
    }
    granting_ = false;
  }

private:
  std::deque<waiter> waiting_;
  bool granting_ = false; // a ticket that is dropped at once must not lead to recursion
};

} // namespace pessoa::actors

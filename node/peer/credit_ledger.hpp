// The bytes of messages that one connection has received and that are still in use. The sender may have at
// most a window of them outstanding, so a slow receiver slows the sender down and memory stays bounded.
//
// A charge goes with what was received, to whatever thread, and may outlive the connection.
#pragma once

#include "schema/seams/io_loop.hpp"

#include <functional>
#include <memory>
#include <mutex>

namespace pessoa::node {

class credit_ledger : public std::enable_shared_from_this<credit_ledger> {
public:
  // `tell` is called on the loop, with all that was released so far, each time another `step` bytes were.
  static std::shared_ptr<credit_ledger> make(io_loop& loop, size_t step, std::function<void(uint64_t)> tell);

  // Releases the bytes, and `memory`, when the last reference goes. Never null.
  [[nodiscard]] std::shared_ptr<void> charge(size_t bytes, std::shared_ptr<void> memory);
  [[nodiscard]] uint64_t held() const; // charged and not released
  // On the loop: the connection has ended, and neither `tell` nor the loop is touched again.
  void close();

private:
  credit_ledger(io_loop& loop, size_t step, std::function<void(uint64_t)> tell)
      : loop_(&loop), step_(step), tell_(std::move(tell)) {}
  void release(size_t bytes);
  void tell();

  mutable std::mutex mutex_;
  io_loop* loop_; // null: closed
  const size_t step_;
  std::function<void(uint64_t)> tell_; // on the loop only
  uint64_t charged_ = 0, released_ = 0, told_ = 0;
  bool telling_ = false; // a task is under way
};

} // namespace pessoa::node

// The way back from a data loop to the loop of the links, which may end first.
#pragma once

#include "schema/seams/io_loop.hpp"

#include <functional>
#include <memory>
#include <mutex>

namespace pessoa::node {

class loop_return : public std::enable_shared_from_this<loop_return> {
public:
  explicit loop_return(io_loop& home) : home_(&home) {}

  // From any thread. The task runs at home, unless close() comes first.
  void post(std::function<void()> task) {
    const std::lock_guard guard{mutex_};
    if (home_ == nullptr) return;
    home_->post([self = shared_from_this(), task = std::move(task)] {
      if (self->home_ != nullptr) task();
    });
  }
  // At home.
  void close() {
    const std::lock_guard guard{mutex_};
    home_ = nullptr;
  }

private:
  std::mutex mutex_;
  io_loop* home_; // changed at home only, under the mutex
};

} // namespace pessoa::node

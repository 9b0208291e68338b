#include "node/peer/credit_ledger.hpp"

namespace pessoa::node {

std::shared_ptr<credit_ledger> credit_ledger::make(io_loop& loop, size_t step,
                                                   std::function<void(uint64_t)> tell) {
  return std::shared_ptr<credit_ledger>{new credit_ledger{loop, step, std::move(tell)}};
}

std::shared_ptr<void> credit_ledger::charge(size_t bytes, std::shared_ptr<void> memory) {
  std::lock_guard guard{mutex_};
  charged_ += bytes;
  return {static_cast<void*>(this),
          [self = shared_from_this(), bytes, memory = std::move(memory)](void*) { self->release(bytes); }};
}

uint64_t credit_ledger::held() const {
  std::lock_guard guard{mutex_};
  return charged_ - released_;
}

void credit_ledger::close() {
  tell_ = nullptr;
  std::lock_guard guard{mutex_};
  loop_ = nullptr;
}

void credit_ledger::release(size_t bytes) {
  std::lock_guard guard{mutex_};
  released_ += bytes;
  if (loop_ == nullptr || telling_ || released_ - told_ < step_) return;
  telling_ = true;
  // Under the lock: after close() the loop may end.
  loop_->post([self = shared_from_this()] { self->tell(); });
}

void credit_ledger::tell() {
  uint64_t released = 0;
  {
    std::lock_guard guard{mutex_};
    telling_ = false;
    released = told_ = released_;
  }
  if (tell_) tell_(released);
}

} // namespace pessoa::node

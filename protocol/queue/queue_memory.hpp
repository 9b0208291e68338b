// The limits that all queues on a node share. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace pessoa::protocol {

// Users ask is_full() before they charge, so the limit may be exceeded by what is taken at one moment.
class memory_account : public std::enable_shared_from_this<memory_account> {
public:
  explicit memory_account(size_t limit) : limit_(limit) {}

  [[nodiscard]] bool is_full() const { return used_.load(std::memory_order_relaxed) >= limit_; }
  // Counts the amount for as long as the result lives.
  [[nodiscard]] std::shared_ptr<void> charge(size_t amount) {
    used_ += amount;
    return {this, [account = shared_from_this(), amount](void* /*unused*/) { account->used_ -= amount; }};
  }

private:
  size_t limit_;
  std::atomic<size_t> used_{0};
};

struct queue_memory {
  // In bytes, and apart, so that open records never keep their own batches from being read.
  std::shared_ptr<memory_account> batches = std::make_shared<memory_account>(size_t{48} << 20U);
  std::shared_ptr<memory_account> records = std::make_shared<memory_account>(size_t{16} << 20U);
  // In entries.
  std::shared_ptr<memory_account> sessions = std::make_shared<memory_account>(10'000);
  std::shared_ptr<memory_account> session_partitions = std::make_shared<memory_account>(1'000'000);
};

} // namespace pessoa::protocol

// The limits that all queues on a node share, and the part of them that one queue may have. Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace pessoa::protocol {

// Users ask is_full() before they charge, so the limit may be exceeded by what is taken at one moment.
class memory_account : public std::enable_shared_from_this<memory_account> {
public:
  explicit memory_account(size_t limit, std::shared_ptr<memory_account> whole = nullptr)
      : limit_(limit), whole_(std::move(whole)) {}

  // An account of that fraction of the limit, whose charges count here too.
  [[nodiscard]] std::shared_ptr<memory_account> part(size_t divisor) {
    return std::make_shared<memory_account>(limit_ / divisor, shared_from_this());
  }

  [[nodiscard]] size_t limit() const { return limit_; }
  [[nodiscard]] bool is_full() const {
    return used_.load(std::memory_order_relaxed) >= limit_ || (whole_ != nullptr && whole_->is_full());
  }
  // Counts the amount for as long as the result lives.
  [[nodiscard]] std::shared_ptr<void> charge(size_t amount) {
    for (auto* account = this; account != nullptr; account = account->whole_.get())
      account->used_ += amount;
    return {this, [self = shared_from_this(), amount](void* /*unused*/) {
              for (auto* account = self.get(); account != nullptr; account = account->whole_.get())
                account->used_ -= amount;
            }};
  }

private:
  size_t limit_;
  std::shared_ptr<memory_account> whole_;
  std::atomic<size_t> used_{0};
};

struct queue_memory {
  // In bytes, and apart, so that none of them keeps a record from the step that would free it.
  std::shared_ptr<memory_account> batches =
      std::make_shared<memory_account>(size_t{48} << 20U); // as they are stored
  std::shared_ptr<memory_account> indexes =
      std::make_shared<memory_account>(size_t{64} << 20U); // with expanded records
  std::shared_ptr<memory_account> records = std::make_shared<memory_account>(size_t{16} << 20U); // open ones
  std::shared_ptr<memory_account> letters = std::make_shared<memory_account>(size_t{16} << 20U);
  // In entries.
  std::shared_ptr<memory_account> sessions = std::make_shared<memory_account>(10'000);
  std::shared_ptr<memory_account> session_partitions = std::make_shared<memory_account>(1'000'000);

  // No single queue uses up a limit of the node.
  [[nodiscard]] queue_memory for_one_queue() const {
    return {batches->part(3), indexes->part(4),  records->part(2),
            letters->part(2), sessions->part(2), session_partitions->part(2)};
  }
};

} // namespace pessoa::protocol

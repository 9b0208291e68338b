// Limits the requests on one connection, and queues partitions that wait for room.
//
// With linger.ms = 0 a batch leaves as soon as it can. With a thousand partitions that makes a thousand
// requests of a few records, each as expensive as a large one. So once `limit` batches are on their way,
// those that are not full stay and grow, and leave in the order in which they began to wait. At low rates
// nothing waits.
//
// The gate opens again only when there is room for a burst. A node may answer a request in parts; if each part let
// as many batches go as it answers, requests would only ever split, until each held one batch.
//
// Not thread-safe. Keeps the waiting partitions, each once.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <set>

namespace pessoa::client {

template <class Waiter>
class send_gate {
public:
  // Requires: 1 <= burst <= limit.
  send_gate(size_t limit, size_t burst) : limit_(limit), burst_(burst) {}

  [[nodiscard]] bool busy() const { return closed_; }
  [[nodiscard]] bool unused() const { return on_their_way_ == 0 && queue_.empty(); }
  void sent() {
    if (++on_their_way_ >= limit_) closed_ = true;
  }
  // Requires: called once per sent().
  void answered() {
    if (--on_their_way_ + burst_ <= limit_) closed_ = false;
  }

  void wait(const Waiter& who) {
    if (waiting_.insert(who).second) queue_.push_back(who);
  }
  // The one that has waited longest, if there is room.
  std::optional<Waiter> next() {
    if (busy() || queue_.empty()) return std::nullopt;
    auto who = queue_.front();
    queue_.pop_front();
    waiting_.erase(who);
    return who;
  }

private:
  size_t limit_, burst_;
  size_t on_their_way_ = 0;
  bool closed_ = false;
  std::deque<Waiter> queue_;
  std::set<Waiter> waiting_;
};

} // namespace pessoa::client

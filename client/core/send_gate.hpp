// Decides when batches that are not full may leave for one node, and queues the partitions that wait.
//
// With linger.ms = 0, each few records would be a request, a sync and a fetch of their own. So after a request, unfilled
// batches grow until the node answers. The acknowledgements set the pace: a slow cluster gets larger batches. Only a lone
// caller that waits for its records is never held; of several callers, one may wait for the answer to another's request.
//
// With a thousand busy partitions, the gate closes once `limit` batches are on their way, and the others leave in the order in
// which they began to wait. It opens again only when there is room for a burst. A node may answer a request in parts; if each
// part let as many batches go as it answers, requests would only ever split, until each held one batch.
//
// Not thread-safe. Keeps the waiting partitions, each once.
#pragma once

#include "schema/seams/clock.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <set>

namespace pessoa::client {

// An unfilled batch waits at most so long for the answer to another, so that a distant cluster's round trip is not paid twice.
constexpr duration unfilled_wait_max = std::chrono::milliseconds{15};

// Beyond so many batches on their way to a node, full and flushed ones wait too: a flush of all partitions of a large cluster
// would otherwise queue more work there than a node finishes within replica-lag-max.
constexpr size_t batches_in_flight_max = 1024;

template <class Waiter>
class send_gate {
public:
  // Requires: 1 <= burst <= limit.
  send_gate(size_t limit, size_t burst) : limit_(limit), burst_(burst) {}

  [[nodiscard]] bool busy() const { return closed_; }
  [[nodiscard]] bool is_full() const { return on_their_way_ >= batches_in_flight_max; }
  // Until then unfilled batches wait, unless the answer comes earlier; nullopt if they need not.
  [[nodiscard]] std::optional<instant> held_until(instant now) const {
    return now < held_until_ ? std::optional{held_until_} : std::nullopt;
  }
  [[nodiscard]] bool unused() const { return on_their_way_ == 0 && queue_.empty(); }

  // Returns the batch's number.
  uint64_t sent() {
    if (++on_their_way_ >= limit_) closed_ = true;
    return ++sent_count_;
  }
  // After the batches from number `first` on have left together. Full batches that pass the gate do not prolong a wait, and a
  // closed gate paces by itself.
  void await_answer(uint64_t first, instant now) {
    if (closed_ || held_until(now)) return;
    awaited_ = first;
    held_until_ = now + unfilled_wait_max;
  }
  // Requires: called once per sent().
  void answered(uint64_t number) {
    if (--on_their_way_ + burst_ <= limit_) closed_ = false;
    if (number >= awaited_) held_until_ = {};
  }

  void enqueue(const Waiter& who) {
    if (waiting_.insert(who).second) queue_.push_back(who);
  }
  // The one that has waited longest, if it may send.
  std::optional<Waiter> next(instant now) {
    if (busy() || held_until(now) || queue_.empty()) return std::nullopt;
    auto who = queue_.front();
    queue_.pop_front();
    waiting_.erase(who);
    return who;
  }

private:
  size_t limit_, burst_;
  size_t on_their_way_ = 0;
  bool closed_ = false;
  uint64_t sent_count_ = 0, awaited_ = 0;
  instant held_until_{};
  std::deque<Waiter> queue_;
  std::set<Waiter> waiting_;
};

} // namespace pessoa::client

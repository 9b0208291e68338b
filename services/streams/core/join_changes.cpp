#include "pessoa/streams/join_changes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::streams::detail {

// FNV-1a, and the finalizer of SplitMix64.
uint64_t join_digest(size_t table, std::string_view key) {
  constexpr uint64_t prime = 0x100000001b3;
  uint64_t digest = (0xcbf29ce484222325 ^ table) * prime;
  for (const char c : key)
    digest = (digest ^ static_cast<uint8_t>(c)) * prime;
  digest = (digest ^ (digest >> 30)) * 0xbf58476d1ce4e5b9;
  digest = (digest ^ (digest >> 27)) * 0x94d049bb133111eb;
  return digest ^ (digest >> 31);
}

join_changes::join_changes(std::function<void()> on_round_wanted)
    : on_round_wanted_(std::move(on_round_wanted)) {}

// -- for the thread of the tables ---

void join_changes::begin_round() {
  const std::lock_guard held{mutex_};
  ++begun_round_;
}

void join_changes::end_round() {
  const std::lock_guard held{mutex_};
  const auto before = std::exchange(ended_round_, begun_round_);
  for (const auto* each : subscriptions_)
    if (each->awaited_round_ > before && each->wake_) each->wake_();
}

void join_changes::key_changed(uint64_t digest) {
  const std::lock_guard held{mutex_};
  uint64_t slowest = next_number_, fastest = 0;
  bool is_wanted = false;
  for (const auto* each : subscriptions_) {
    if (each->needs_sweep_) continue;
    is_wanted = true;
    slowest = std::min(slowest, each->next_number_);
    fastest = std::max(fastest, each->next_number_);
  }
  while (!queue_.empty() && queue_.begin()->first < slowest)
    drop_oldest();
  if (!is_wanted) return;
  if (const auto queued = numbers_.find(digest); queued != numbers_.end()) {
    if (queued->second >= fastest) return;
    queue_.erase(queued->second);
  }
  for (const auto* each : subscriptions_)
    if (each->next_number_ == next_number_ && each->wake_) each->wake_();
  numbers_[digest] = next_number_;
  queue_.emplace_hint(queue_.end(), next_number_++, digest);
  if (queue_.size() <= queued_keys_max) return;
  for (auto* each : subscriptions_)
    if (each->next_number_ <= queue_.begin()->first) each->needs_sweep_ = true;
  drop_oldest();
}

void join_changes::drop_oldest() {
  numbers_.erase(queue_.begin()->second);
  queue_.erase(queue_.begin());
}

void join_changes::begin_reload() {
  {
    const std::lock_guard held{mutex_};
    for (auto* each : subscriptions_) {
      each->awaited_round_ = begun_round_ + 1;
      each->needs_sweep_ = true;
    }
  }
  const std::lock_guard after_the_last_user{tables_in_use_};
}

void join_changes::set_missing_cause(const std::string& cause) {
  const std::lock_guard held{mutex_};
  missing_cause_ = cause;
}

std::string join_changes::missing_cause() const {
  const std::lock_guard held{mutex_};
  return missing_cause_;
}

void join_changes::set_missing_rows(uint64_t count) {
  const std::lock_guard held{mutex_};
  missing_rows_ = count;
}

uint64_t join_changes::missing_rows() const {
  const std::lock_guard held{mutex_};
  return missing_rows_;
}

void join_changes::set_stall(std::string reason) {
  const std::lock_guard held{mutex_};
  stall_ = std::move(reason);
}

std::string join_changes::stall() const {
  const std::lock_guard held{mutex_};
  return stall_;
}

// -- for one task ---

join_changes::subscription::subscription(std::shared_ptr<join_changes> of, std::function<void()> wake)
    : of_(std::move(of)), wake_(std::move(wake)) {
  {
    const std::lock_guard held{of_->mutex_};
    awaited_round_ = of_->begun_round_ + 1;
    of_->subscriptions_.push_back(this);
  }
  if (of_->on_round_wanted_) of_->on_round_wanted_();
}

join_changes::subscription::~subscription() {
  const std::lock_guard held{of_->mutex_};
  std::erase(of_->subscriptions_, this);
}

std::unique_lock<std::mutex> join_changes::subscription::use_tables() {
  std::unique_lock in_use{of_->tables_in_use_};
  const std::lock_guard held{of_->mutex_};
  if (of_->ended_round_ < awaited_round_) in_use.unlock();
  return in_use;
}

// A reload may have begun since use_tables(). Its sweep must follow it.
bool join_changes::subscription::take_sweep() {
  const std::lock_guard held{of_->mutex_};
  if (!needs_sweep_ || of_->ended_round_ < awaited_round_) return false;
  needs_sweep_ = false;
  next_number_ = of_->next_number_;
  return true;
}

std::optional<uint64_t> join_changes::subscription::take_key() {
  const std::lock_guard held{of_->mutex_};
  const auto next = of_->queue_.lower_bound(next_number_);
  if (needs_sweep_ || next == of_->queue_.end()) return std::nullopt;
  next_number_ = next->first + 1;
  return next->second;
}

size_t join_changes::subscription::backlog() const {
  const std::lock_guard held{of_->mutex_};
  return needs_sweep_ ? 1 : std::min<size_t>(of_->next_number_ - next_number_, of_->queue_.size());
}

} // namespace pessoa::streams::detail

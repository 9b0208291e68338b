#include "actors/compaction/journal_purger.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

// A new journal file is slower than one that is written over.
constexpr duration purge_pause = std::chrono::seconds{1};
// At each look. A thousand syncs in a row would slow every commit down for seconds.
constexpr int purge_steps_max = 64;
// Opening all replicas may take a while after a start.
constexpr duration purge_patience = std::chrono::minutes{10};
constexpr auto purge_subject = "journal-purge";

} // namespace

uint64_t journal_purger::request(duration within) {
  const std::lock_guard lock{mutex_};
  due_ = std::min(due_, env_.time->now() + within);
  return hurried_ = begun_ + 1;
}

result<bool> journal_purger::is_complete(uint64_t number) const {
  const std::lock_guard lock{mutex_};
  if (completed_ < number && failure_) return *failure_;
  return completed_ >= number;
}

void journal_purger::look() {
  const auto now = env_.time->now();
  std::unique_lock lock{mutex_};
  const bool begins = now >= std::max(due_, not_before_);
  if (is_running_ || (!begins && completed_ == begun_)) return;
  is_running_ = true;
  if (begins) {
    ++begun_;
    due_ = now + interval;
    not_before_ = now + purge_pause;
  }
  lock.unlock();
  env_.reads->post([this, begins] {
    if (begins) env_.commits->begin_purge();
    run_steps();
  });
}

void journal_purger::run_steps() {
  result<bool> has_more = true;
  for (int i = 0; i < purge_steps_max && has_more && *has_more; ++i)
    has_more = env_.commits->purge_step();
  std::unique_lock lock{mutex_};
  note_outcome(has_more);
  is_running_ = has_more && *has_more && hurried_ > completed_;
  if (!is_running_) return;
  lock.unlock();
  env_.reads->post([this] { run_steps(); });
}

// Requires: mutex_ held.
void journal_purger::note_outcome(const result<bool>& has_more) {
  const auto now = env_.time->now();
  if (has_more) {
    if (std::exchange(failure_, std::nullopt)) env_.notices.clear(purge_subject);
    if (!*has_more) completed_ = begun_;
    return;
  }
  if (!std::exchange(failure_, has_more.error())) failing_since_ = now;
  if (now - failing_since_ >= purge_patience)
    env_.notices.note({purge_subject, "the journal may keep deleted values: " + has_more.error().message,
                       "repair this node's offline replicas, and restart it"},
                      now);
}

} // namespace pessoa::actors

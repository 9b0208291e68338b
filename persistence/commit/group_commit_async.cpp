// Small rounds of the journal path on the writer's thread. At each step that would block, the pool takes the round over.
#include "persistence/commit/group_commit.hpp"

#include "schema/probes.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace pessoa::persistence {

namespace {

// The writer's thread has other work, such as the heartbeats between nodes.
constexpr uint64_t async_bytes_max = 256U << 10;
// The question for free space can hang with the disk, so only the pool asks it. Its answer is trusted for so long.
constexpr duration space_age_max = std::chrono::seconds{1};

} // namespace

// Of the round that is about to begin. Requires: mutex_ held.
bool group_commit::may_run_async() const {
  if (!buffers_ || !settings_.writer->can_write()) return false;
  const auto now = time_.now();
  return rounds_ == 1 && !refusing_ && !has_waiting_unsynced_ && waiting_bytes_ < async_bytes_left_
         && now - space_measured_ < space_age_max
         && waiting_bytes_ < std::min(async_bytes_max, settings_.overlap_bytes_min)
         && journal_pays(newest_waiting_.size(), waiting_bytes_) && now >= async_paused_until_;
}

void group_commit::run_async_round() noexcept {
  round_ptr current;
  bool is_small = false;
  {
    const std::lock_guard lock{mutex_};
    current = std::make_shared<round>(*this);
    is_small = may_run_async(); // more may have come
    take_waiting(*current);
    if (is_small) async_bytes_left_ -= current->bytes;
  }
  const auto on_pool = [this, &current](std::function<void()> job) {
    pool_.post(std::move(job), [this, current] { share_written(current, current->shares.front()); });
  };
  if (is_small) divide(*current);
  if (current->shares.size() != 1 || !current->shares.front().uses_journal) {
    current->shares.clear();
    return on_pool([this, current] { write_round(current); });
  }
  auto& part = current->shares.front();
  current->unwritten = current->unanswered = 1;
  if (!write_for_journal(part, false)) {
    if (part.written > 0) PESSOA_PROBE("async_round_handed_over");
    return on_pool([this, current, &part] { run_share(*current, part); });
  }
  bool has_listeners = false;
  for (auto* r : part.journalled) {
    if (!r->written) continue;
    has_listeners = true;
    std::exchange(r->written, nullptr)(r->end);
  }
  if (!has_listeners) return start_journal_write(current);
  // Behind the messages to the followers, whose way is longer.
  settings_.writer->post([this, current] { start_journal_write(current); });
}

void group_commit::start_journal_write(const round_ptr& current) noexcept {
  auto& part = current->shares.front();
  current->journal_began = time_.now();
  if (journal_->start_append(part.entries, *settings_.writer,
                             [this, current] { journal_write_ended(current); }))
    return;
  pool_.post([this, current, &part] { sync_share(part); },
             [this, current, &part] { answer_share(*current, part); });
}

void group_commit::journal_write_ended(const round_ptr& current) {
  auto& part = current->shares.front();
  if (!journal_->can_finish_at_once())
    return pool_.post(
        [this, current, &part] {
          note_journalled(part, journal_->finish_append(), current->journal_began);
          return_loans(part);
        },
        [this, current, &part] { answer_share(*current, part); });
  const auto written = journal_->finish_append();
  {
    const std::lock_guard lock{mutex_};
    ++counters_.async_rounds;
  }
  const auto finish = [this, current, &part, written] {
    note_journalled(part, written, current->journal_began);
    return_loans(part);
  };
  if (!written) return pool_.post(finish, [this, current, &part] { answer_share(*current, part); });
  finish();
  answer_share(*current, part);
}

} // namespace pessoa::persistence

// The journal path of a round, and trimming behind it.
#include "persistence/commit/group_commit.hpp"

#include "schema/probes.hpp"

namespace pessoa::persistence {

void group_commit::write_for_journal(share& part) {
  part.entries.reserve(part.requests.size());
  for (auto* r : part.requests) {
    auto base = r->log->log_end();
    auto count = static_cast<uint32_t>(r->frames.size());
    if (!write(*r)) continue;
    auto handle = r->log->background_sync();
    // If the segment lacked frames below these, there would be a hole between it and the journal.
    const bool may_leave_hole = r->follows || r->log->durable_end() < base;
    if (!handle || count == 0 || may_leave_hole) {
      part.to_sync.push_back(r);
      continue;
    }
    journal::entry entry;
    entry.record.frame_count = count;
    entry.record.key = r->log->key();
    entry.record.generation = static_cast<uint32_t>(r->outcome.generation);
    entry.record.base = base;
    entry.record.end = r->log->log_end();
    entry.frames = r->log->last_written_frames();
    entry.log = std::move(handle);
    part.entries.push_back(std::move(entry));
    part.journalled.push_back(r);
  }
}

void group_commit::sync_journal(share& part) {
  auto entries = std::move(part.entries);
  const auto& journalled = part.journalled;
  auto begin = time_.now();
  auto written = entries.empty() ? result<uint64_t>{uint64_t{0}} : journal_->append(entries);
  if (!entries.empty()) {
    sync_times_.add(time_.now() - begin);
    std::lock_guard lock{mutex_};
    ++counters_.journal_syncs;
    if (written.ok())
      counters_.journal_bytes += *written;
    else
      ++counters_.failures;
  }
  for (size_t i = 0; i < journalled.size(); ++i) {
    auto& r = *journalled[i];
    if (written.ok()) {
      r.log->note_durable_in_journal(entries[i].record.end);
      r.outcome.durable_end = entries[i].record.end;
      if (auto work = r.log->take_deferred_work()) {
        const std::lock_guard lock{mutex_};
        deferred_.push_back(std::move(work));
      }
    } else {
      PESSOA_PROBE("journal_failed");
      sync(r); // the journal is over, the segments are not
    }
  }
  trim_if_wanted();
}

// One job at a time, so that rounds always find a thread.
void group_commit::post_deferred_work() {
  const std::lock_guard lock{mutex_};
  if (deferred_.empty() || runs_deferred_ || stopping_) return;
  runs_deferred_ = true;
  pool_.post([this, alive = std::make_shared<job_count>(*this), all = std::exchange(deferred_, {})] {
    for (const auto& work : all)
      work();
    {
      const std::lock_guard ended{mutex_};
      runs_deferred_ = false;
    }
    post_deferred_work();
  });
}

void group_commit::trim_if_wanted() {
  if (!journal_->wants_trim()) return;
  std::lock_guard lock{mutex_};
  if (trimming_ || stopping_) return;
  trimming_ = true;
  auto alive = std::make_shared<job_count>(*this);
  // One step per job, so that rounds run between two syncs.
  pool_.post([this, alive] { trim(); });
}

void group_commit::trim() {
  // The result is only counted: a failed log reports itself, and a journal file that cannot be removed stays
  // until the next start.
  auto more = journal_->trim_step();
  {
    std::lock_guard lock{mutex_};
    trimming_ = false;
    if (!more.ok()) ++counters_.failures;
  }
  if (more.ok() && *more) trim_if_wanted();
}

journal_frames group_commit::recovered(const partition_key& key) {
  std::lock_guard lock{recovery_mutex_};
  return recovery_.take(key);
}

void group_commit::recovered_in_vain(const partition_key& key) {
  std::lock_guard lock{recovery_mutex_};
  recovery_.give_back(key);
}

result<void> group_commit::recovery_complete() {
  std::lock_guard lock{recovery_mutex_};
  PESSOA_CHECK(recovery_.remove());
  journal_->old_files_are_gone();
  return {};
}

result<void> group_commit::flush() { return journal_->flush(); }

result<void> group_commit::detach(partition_log& log) {
  auto handle = log.background_sync();
  if (!handle) return {};
  bool held_before;
  {
    std::lock_guard lock{recovery_mutex_};
    held_before = recovery_.holds(log.key());
  }
  return journal_->forget(log.key(), *handle, held_before);
}

} // namespace pessoa::persistence

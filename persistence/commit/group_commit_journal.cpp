// The journal path of a round, and trimming behind it.
#include "persistence/commit/group_commit.hpp"

#include "schema/probes.hpp"

namespace pessoa::persistence {

bool group_commit::write_for_journal(share& part, bool may_block) {
  part.entries.reserve(part.requests.size());
  for (; part.written < part.requests.size(); ++part.written) {
    auto* r = part.requests[part.written];
    auto base = r->log->log_end();
    auto count = static_cast<uint32_t>(r->frames.size());
    auto handle = r->log->background_sync();
    // If the segment lacked frames below these, there would be a hole between it and the journal.
    const auto fits_journal = [&] {
      return handle && count > 0 && !r->follows && r->log->durable_end() >= base;
    };
    if (!fits_journal() || !write_to_memory(*r)) {
      if (!may_block) return false;
      if (!write(*r)) continue;
      if (!fits_journal()) {
        part.to_sync.push_back(r);
        continue;
      }
    }
    journal::entry entry;
    entry.record.frame_count = count;
    entry.record.key = r->log->key();
    entry.record.generation = static_cast<uint32_t>(r->outcome.generation);
    entry.record.base = base;
    entry.record.end = r->end;
    entry.frames = r->log->last_written_frames();
    entry.log = std::move(handle);
    part.entries.push_back(std::move(entry));
    part.journalled.push_back(r);
  }
  return true;
}

void group_commit::sync_journal(share& part) {
  auto entries = std::move(part.entries);
  if (entries.empty()) return trim_if_wanted();
  const auto began = time_.now();
  note_journalled(part, journal_->append(entries), began);
}

// Blocks only after a failure, or for a log that has written its segment.
void group_commit::note_journalled(share& part, const result<uint64_t>& written, instant began) {
  sync_times_.add(time_.now() - began);
  {
    std::lock_guard lock{mutex_};
    ++counters_.journal_syncs;
    if (written.ok())
      counters_.journal_bytes += *written;
    else
      ++counters_.failures;
  }
  for (auto* r : part.journalled) {
    if (written.ok()) {
      r->log->note_durable_in_journal(r->end);
      r->outcome.durable_end = r->end;
      if (auto work = r->log->take_deferred_work()) {
        const std::lock_guard lock{mutex_};
        deferred_.push_back(std::move(work));
      }
    } else {
      PESSOA_PROBE("journal_failed");
      sync(*r); // the segments may still work
    }
  }
  if (buffers_) look_after_buffers();
  trim_if_wanted();
}

void group_commit::look_after_buffers() {
  // A nearly full disk has no space for a reservation.
  constexpr uint64_t twice = 16;
  const auto needs = buffers_->take_needs(space_.beyond_reserve(twice));
  const std::lock_guard lock{mutex_};
  if (needs.write_all) deferred_.emplace_back([this] { buffers_->write_all(); });
  if (needs.grow) deferred_.emplace_back([this] { buffers_->grow(); });
  if (!needs.has_frames || std::exchange(buffers_timed_, true)) return;
  settings_.writer->post_after(settings_.write_behind_delay, [this] {
    {
      const std::lock_guard due{mutex_};
      buffers_timed_ = false;
      deferred_.emplace_back([this] {
        buffers_->write_all();
        if (buffers_->has_waiting_frames()) look_after_buffers();
      });
    }
    post_deferred_work();
  });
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

std::optional<std::string> group_commit::unattributed_loss() {
  const std::lock_guard lock{recovery_mutex_};
  return recovery_.damage();
}

void group_commit::accept_loss() {
  const std::lock_guard lock{recovery_mutex_};
  // The marker alone stops being evidence when the next journal file is made. No file has the number 0.
  if (recovery_.damage() && manifest_.files().empty()) {
    manifest_.add(0, {});
    manifest_.sync();
  }
  recovery_.accept_damage();
}

journal_frames group_commit::recovered(const partition_key& key) {
  std::lock_guard lock{recovery_mutex_};
  return recovery_.take(key);
}

void group_commit::recovered_in_vain(const partition_key& key) {
  std::lock_guard lock{recovery_mutex_};
  recovery_.give_back(key);
}

std::vector<partition_key> group_commit::unclaimed() {
  const std::lock_guard lock{recovery_mutex_};
  return recovery_.untaken();
}

result<void> group_commit::recovery_complete() {
  std::lock_guard lock{recovery_mutex_};
  if (!recovery_.empty() || recovery_.damage()) PESSOA_CHECK(journal_->remove_marker_if_unused());
  PESSOA_CHECK(recovery_.remove(manifest_));
  if (manifest_.files().contains(0)) PESSOA_CHECK(manifest_.remove(0));
  journal_->old_files_are_gone();
  return {};
}

result<void> group_commit::flush() {
  if (buffers_) buffers_->release();
  return journal_->flush();
}

void group_commit::begin_purge() { journal_->begin_purge(); }

result<bool> group_commit::purge_step() {
  PESSOA_TRY(const bool has_more, journal_->purge_step());
  const std::lock_guard lock{recovery_mutex_};
  if (has_more || recovery_.empty()) return has_more;
  return error{ec::storage_failed,
               directory_ + " keeps its files from before this start until all replicas are open"};
}

result<void> group_commit::detach(partition_log& log) {
  auto handle = log.background_sync();
  if (!handle) return {};
  auto forgotten = journal_->forget(log.key(), *handle, is_in_old_journal(log.key()));
  // A failed log is not synced, but its files may be set aside.
  if (!forgotten && buffers_) buffers_->write_all();
  return forgotten;
}

result<void> group_commit::discard(partition_log& log) {
  auto detached = detach(log);
  if (detached || detached.error().code != ec::disk_full) return detached;
  journal_->abandon(log.key());
  return journal_->forget(log.key(), is_in_old_journal(log.key()));
}

bool group_commit::is_in_old_journal(const partition_key& key) {
  const std::lock_guard lock{recovery_mutex_};
  return recovery_.holds(key);
}

} // namespace pessoa::persistence

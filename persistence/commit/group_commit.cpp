#include "persistence/commit/group_commit.hpp"

#include "persistence/log/frame.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <set>

namespace pessoa::persistence {

using namespace std::chrono_literals;

namespace {

constexpr duration round_wait_max = 1ms;
constexpr size_t wait_backoff_max = 64; // rounds
// Even starting a write can block when the disk is congested. So after such a round the pool runs all rounds, ten times as long.
constexpr duration slow_round = 100ms, async_pause_max = 60s;

thread_local const group_commit* collecting_for = nullptr; // within together()

uint64_t bytes_of(const std::vector<frame_input>& frames) {
  uint64_t bytes = 0;
  for (const auto& frame : frames)
    bytes += frame.batch.size();
  return bytes;
}

} // namespace

result<std::unique_ptr<commit_service>> commit_service::open(storage_env& env, std::string directory,
                                                             thread_pool& pool, const clock& time,
                                                             commit_settings settings) {
  auto service = std::make_unique<group_commit>(env, std::move(directory), pool, time, settings);
  PESSOA_CHECK(service->open());
  return std::unique_ptr<commit_service>{std::move(service)};
}

group_commit::group_commit(storage_env& env, std::string directory, thread_pool& pool, const clock& time,
                           commit_settings settings)
    : env_(env), directory_(std::move(directory)), pool_(pool), time_(time), settings_(settings) {}

group_commit::~group_commit() {
  std::vector<request> dropped;
  std::unique_lock lock{mutex_};
  stopping_ = true;
  dropped.swap(waiting_);
  newest_waiting_.clear();
  idle_.wait(lock, [&] { return jobs_ == 0; });
}

result<void> group_commit::open() {
  PESSOA_CHECK(create_directories_durably(env_, directory_));
  PESSOA_CHECK(journal::remove_old_spares(env_, directory_));
  // A killed process may have removed a file without syncing the directory: the file must not come back once
  // this process relies on its absence.
  PESSOA_CHECK(env_.sync_directory(directory_));
  static_cast<void>(space_.measure(0));
  PESSOA_CHECK(manifest_.load());
  PESSOA_TRY(recovery_, journal_recovery::read(env_, directory_, manifest_.files()));
  if (recovery_.empty() && journal_marker(env_, directory_).exists())
    recovery_.note_damage("the files of " + directory_ + " are missing");
  if (recovery_.dropped() && settings_.on_dropped_commit) settings_.on_dropped_commit(*recovery_.dropped());
  constexpr size_t few_logs = 8; // only a write over existing blocks can be asynchronous
  // Eight files: a trim frees an eighth, and waits for an eighth's logs.
  journal_ = std::make_unique<journal>(
      env_, directory_, manifest_, time_, recovery_.next_number(), recovery_.newest_bytes(),
      journal::limits{settings_.journal_bytes_max, settings_.journal_bytes_max / 8,
                      settings_.writer != nullptr ? few_logs : 0});
  // Named like a spare, so that every start removes it.
  if (settings_.writer != nullptr)
    buffers_ = std::make_shared<write_behind>(env_, directory_ + "/reservation.spare",
                                              settings_.write_behind_bytes_max);
  return {};
}

// -- the queue ---

void group_commit::commit_in_steps(std::shared_ptr<partition_log> log, std::vector<frame_input> frames,
                                   std::function<void(offset)> written,
                                   std::function<void(commit_outcome)> done) {
  const auto bytes = bytes_of(frames);
  const bool is_unsynced = log->unsynced_max() > 0s;
  std::lock_guard lock{mutex_};
  ++counters_.requests;
  has_waiting_unsynced_ = has_waiting_unsynced_ || is_unsynced;
  const auto* of = log.get();
  note_waiting(frames.size(), bytes);
  newest_waiting_[of] = waiting_.size();
  waiting_.push_back({std::move(log), std::move(frames), std::move(written), std::move(done), bytes, of});
  if (collecting_for != this) post_round_if_due();
}

bool group_commit::extend(const partition_log& log, const std::vector<frame_input>& frames) {
  std::lock_guard lock{mutex_};
  const auto found = newest_waiting_.find(&log);
  // On a full disk, a commit that may use the reserve would be refused with the new frames.
  if (found == newest_waiting_.end() || space_.refusal()) return false;
  PESSOA_PROBE("commit_extended");
  auto& extended = waiting_[found->second];
  const auto bytes = bytes_of(frames);
  extended.frames.insert(extended.frames.end(), frames.begin(), frames.end());
  extended.bytes += bytes;
  note_waiting(frames.size(), bytes);
  if (collecting_for != this) post_round_if_due();
  return true;
}

// Requires: mutex_ held, as the next three do.
void group_commit::note_waiting(size_t frames, uint64_t bytes) {
  waiting_frames_ += frames;
  waiting_bytes_ += bytes;
  if (has_expected_frames()) arrived_.notify_one();
}

bool group_commit::has_expected_frames() const {
  return waiting_frames_ >= expected_frames_ || waiting_bytes_ >= settings_.overlap_bytes_min;
}

void group_commit::expect_frames_after(const round& ended) {
  if (!ended.began) return;
  if (rounds_without_wait_ > 0) return void(--rounds_without_wait_);
  const auto now = time_.now();
  expected_frames_ = ended.frames + waiting_frames_;
  expected_until_ = now + std::min((now - *ended.began) / 2, round_wait_max);
}

// Writers that come back too late, such as those that wait for other replicas, make it wait more and more rarely.
void group_commit::await_expected_frames(std::unique_lock<std::mutex>& lock) {
  const auto left = std::exchange(expected_until_, {}) - time_.now();
  if (left <= 0s || has_expected_frames()) return;
  pool_.wait(arrived_, lock, left);
  if (has_expected_frames()) {
    wait_backoff_ /= 4;
    return;
  }
  rounds_without_wait_ = wait_backoff_;
  wait_backoff_ = std::min(2 * wait_backoff_ + 1, wait_backoff_max);
}

// A round that another thread begins meanwhile takes those that are there: no thread holds up the others.
void group_commit::together(const std::function<void()>& requests) {
  const auto* outer = std::exchange(collecting_for, this);
  requests();
  collecting_for = outer;
  std::lock_guard lock{mutex_};
  post_round_if_due();
}

// Requires: mutex_ held.
void group_commit::post_round_if_due() {
  if (stopping_ || writing_ || waiting_.empty()) return;
  if (rounds_ > 1 || (rounds_ == 1 && waiting_bytes_ < settings_.overlap_bytes_min)) return;
  writing_ = true;
  ++rounds_;
  const auto posted = *unfinished_.insert(time_.now());
  // The writer's thread cannot wait. Without the wait, pipelined writers split into two groups, each with its own sync.
  const bool awaits_frames = posted < expected_until_ && !has_expected_frames();
  if (!awaits_frames && may_run_async())
    return settings_.writer->post([this, posted] { run_async_round(posted); });
  auto current = std::make_shared<round>(*this, posted);
  pool_.post([this, current] { run_round(current); },
             [this, current] { share_written(current, current->shares.front()); });
}

// -- a round ---

// Requires: mutex_ held.
void group_commit::take_waiting(round& current) {
  has_backlog_ = newest_waiting_.size() > settings_.round_logs_max;
  if (newest_waiting_.size() == waiting_.size() && !has_backlog_) {
    current.requests.swap(waiting_);
  } else { // a log's second request waits for the next round
    std::set<const partition_log*> seen;
    for (auto& r : std::exchange(waiting_, {})) {
      const bool is_taken = seen.size() < settings_.round_logs_max && seen.insert(r.of).second;
      (is_taken ? current.requests : waiting_).push_back(std::move(r));
    }
  }
  newest_waiting_.clear();
  for (size_t i = 0; i < waiting_.size(); ++i)
    newest_waiting_[waiting_[i].of] = i;
  ++counters_.rounds;
  for (auto& r : current.requests) {
    r.follows = in_flight_.contains(r.of);
    current.frames += r.frames.size();
    current.bytes += r.bytes;
  }
  has_waiting_unsynced_ = has_waiting_unsynced_ && !waiting_.empty();
  counters_.frames += current.frames;
  waiting_frames_ -= current.frames;
  counters_.bytes += current.bytes;
  waiting_bytes_ -= current.bytes;
  current.overlaps = current.bytes >= settings_.overlap_bytes_min;
  if (!current.overlaps) return;
  for (const auto& r : current.requests)
    ++in_flight_[r.of];
}

// The journal is written over, so even a single log saves the writes of its file's length and blocks.
bool group_commit::journal_pays(size_t logs, uint64_t bytes) const {
  constexpr size_t shares_of_round = 3; // so five requests of 16 KiB for one log fit
  return logs >= settings_.journal_from_logs
         && bytes <= (logs + shares_of_round) * settings_.journal_bytes_per_log_max;
}

void group_commit::divide(round& current, bool may_block) const {
  constexpr size_t file_shares_max = 4; // their syncs overlap
  std::vector<request*> synced, others;
  uint64_t bytes = 0, header_bytes = 0;
  for (auto& r : current.requests) {
    const bool needs_sync = r.log && r.log->unsynced_max() == 0s;
    (needs_sync ? synced : others).push_back(&r);
    if (!needs_sync) continue;
    bytes += r.bytes;
    header_bytes += journal_record_header_size + r.frames.size() * (frame_header_size + frame_alignment);
  }
  // These do not wait for the syncs of the rest.
  if (!others.empty()) current.shares.push_back({std::move(others)});
  const auto logs = synced.size();
  if (logs == 0) return;
  current.began = time_.now();
  // Frames in memory cannot be taken back, so the journal must have their room before.
  const auto has_room = [&] {
    return may_block ? journal_->make_room(bytes + header_bytes).ok()
                     : journal_->has_room(bytes + header_bytes);
  };
  if (journal_pays(logs, bytes) && journal_->usable() && !journal_->full() && !refusing() && has_room())
    return current.shares.push_back({std::move(synced), true});
  const auto first = current.shares.size(), count = std::min(logs, file_shares_max);
  current.shares.resize(first + count);
  for (size_t i = 0; i < logs; ++i)
    current.shares[first + i % count].requests.push_back(synced[i]);
}

void group_commit::run_round(const round_ptr& current) {
  {
    std::unique_lock lock{mutex_};
    await_expected_frames(lock);
    take_waiting(*current);
  }
  write_round(current);
}

// This job takes the first share.
void group_commit::write_round(const round_ptr& current) {
  check_space(*current);
  divide(*current, true);
  if (current->shares.empty()) current->shares.emplace_back(); // the service has dropped the requests
  current->unwritten = current->unanswered = current->shares.size();
  for (auto& part : std::span{current->shares}.subspan(1))
    pool_.post([this, current, &part] { run_share(*current, part); },
               [this, current, &part] { share_written(current, part); });
  run_share(*current, current->shares.front());
}

void group_commit::run_share(const round& current, share& part) {
  if (part.uses_journal)
    write_for_journal(part, true);
  else
    write_to_files(part);
  for (const auto* unsynced : {&part.to_sync, &part.journalled})
    for (auto* r : *unsynced)
      if (r->written) part.notices.emplace_back(std::bind_front(std::move(r->written), r->end));
  part.syncs_apart = current.overlaps || !part.notices.empty();
  if (!part.syncs_apart) sync_share(part);
}

void group_commit::share_written(const round_ptr& current, share& part) {
  if (!part.syncs_apart) return answer_share(*current, part);
  for (const auto& notice : std::exchange(part.notices, {}))
    notice();
  pool_.post([this, current, &part] { sync_share(part); },
             [this, current, &part] { answer_share(*current, part); });
  if (!current->overlaps) return;
  std::lock_guard lock{mutex_};
  if (--current->unwritten > 0) return;
  writing_ = false;
  post_round_if_due();
}

void group_commit::sync_share(share& part) {
  if (part.uses_journal) sync_journal(part);
  for (auto* r : part.to_sync)
    sync(*r);
  return_loans(part);
}

void group_commit::return_loans(share& part) {
  for (auto* r : part.requests) {
    r->log.reset();
    r->written = nullptr; // like the loan, it must not outlive the answer
  }
}

void group_commit::answer_share(round& current, share& part) {
  if (current.overlaps) {
    std::lock_guard lock{mutex_};
    for (const auto* r : part.requests)
      if (auto found = in_flight_.find(r->of); --found->second == 0) in_flight_.erase(found);
  }
  together([&] {
    for (auto* r : part.requests)
      std::exchange(r->done, nullptr)(std::move(r->outcome));
    std::lock_guard lock{mutex_};
    if (--current.unanswered > 0) return;
    --rounds_;
    unfinished_.erase(unfinished_.find(current.posted));
    expect_frames_after(current);
    if (const auto now = time_.now(); current.began && now - *current.began >= slow_round)
      async_paused_until_ = now + std::min(10 * (now - *current.began), async_pause_max);
    if (!current.overlaps) writing_ = false;
  });
  post_deferred_work();
}

// -- room on the disk ---

// Refuses what does not fit.
void group_commit::check_space(round& current) {
  const auto bytes = 2 * current.bytes; // segments and journal
  auto fits = space_.measure(bytes);
  if (!fits && buffers_ && buffers_->release()) fits = space_.measure(bytes);
  if (!fits && journal_->remove_spares()) fits = space_.measure(bytes);
  // The journal holds only copies, so it gives up its space before a write is refused.
  if (!fits && journal_->bytes() > 0 && journal_->flush()) fits = space_.measure(bytes);
  const auto refused = fits ? std::nullopt : std::optional{fits.error()};
  space_.set_refusal(refused);
  if (!refused) return;
  // The last eighth stays for markers, coordinators and metadata.
  auto usable = space_.beyond_reserve(1);
  for (auto& r : current.requests) {
    auto is_marker = [](const frame_input& frame) { return read_marker(frame.batch).has_value(); };
    // Retention waits for markers.
    if (r.log->may_use_reserve() || (!r.frames.empty() && std::ranges::all_of(r.frames, is_marker))) continue;
    if (!r.frames.empty() && r.bytes <= usable
        && std::ranges::all_of(r.frames, &frame_input::may_use_reserve)) {
      PESSOA_PROBE("reserve_used_to_commit");
      usable -= r.bytes;
      continue;
    }
    PESSOA_PROBE("full_disk_refused");
    r.outcome = {*refused, r.log->generation()};
    r.log.reset();
    std::lock_guard lock{mutex_};
    ++counters_.refused_disk_full;
  }
}

std::optional<error> group_commit::refusing() const {
  auto refusal = space_.refusal();
  // Refused producers stop writing, so free space has to be probed here.
  if (refusal && space_.is_outdated()) look_at_space();
  return refusal;
}

std::optional<space_info> group_commit::space() const { return space_.last(); }

void group_commit::look_at_space() const {
  std::lock_guard lock{mutex_};
  probe_soon();
}

// Requires: mutex_ held.
void group_commit::probe_soon() const {
  if (probing_ || stopping_) return;
  probing_ = true;
  auto alive = std::make_shared<job_count>(*this);
  pool_.post([this, alive] { probe_space(); });
}

void group_commit::probe_space() const {
  if (space_.measure(0)) space_.set_refusal(std::nullopt);
  std::lock_guard lock{mutex_};
  probing_ = false;
}

// -- a disk that hangs ---

disk_condition group_commit::condition() const {
  disk_condition out{.journal_off = journal_->failure()};
  const std::lock_guard lock{mutex_};
  if (!unfinished_.empty()) out.oldest_write = time_.now() - *unfinished_.begin();
  out.has_backlog = has_backlog_;
  return out;
}

void group_commit::probe_disk() {
  const std::lock_guard lock{mutex_};
  if (std::exchange(rounds_at_probe_, counters_.rounds) != counters_.rounds || !unfinished_.empty()
      || stopping_)
    return;
  pool_.post([this, alive = std::make_shared<job_count>(*this), posted = *unfinished_.insert(time_.now())] {
    manifest_.sync();
    const std::lock_guard ended{mutex_};
    unfinished_.erase(unfinished_.find(posted));
  });
}

// -- the files path ---

// All are written before the first sync, so that the disk gets their data together.
void group_commit::write_to_files(share& part) {
  for (auto* r : part.requests) {
    if (!r->log || !write(*r)) continue;
    if (auto end = r->log->end_without_sync()) {
      r->outcome.durable_end = *end;
      continue;
    }
    part.to_sync.push_back(r);
    if (auto handle = r->log->background_sync(); handle && part.requests.size() > 1)
      handle->start_write_back();
  }
}

bool group_commit::write(request& r) {
  auto begin = time_.now();
  auto written = r.log->write(r.frames);
  write_times_.add(time_.now() - begin);
  r.outcome.generation = r.log->generation();
  r.end = r.log->log_end();
  r.frames.clear();
  if (written.ok()) return true;
  r.outcome.durable_end = written.error();
  if (written.error().code != ec::internal) count_failure(); // that one comes behind a refused commit
  return false;
}

bool group_commit::write_to_memory(request& r) {
  const auto begin = time_.now();
  if (!buffers_ || !r.log->write_to_memory(r.frames, buffers_)) return false;
  write_times_.add(time_.now() - begin);
  r.outcome.generation = r.log->generation();
  r.end = r.log->log_end();
  r.frames.clear();
  return true;
}

void group_commit::sync(request& r) {
  auto begin = time_.now();
  r.outcome.durable_end = r.log->sync();
  sync_times_.add(time_.now() - begin);
  // The sync may have covered a part of the next commit, which a full disk can still undo.
  if (r.outcome.durable_end.ok()) r.outcome.durable_end = std::min(*r.outcome.durable_end, r.end);
  if (r.follows) PESSOA_PROBE("commits_overlapped");
  std::lock_guard lock{mutex_};
  ++counters_.segment_syncs;
  if (!r.outcome.durable_end.ok()) ++counters_.failures;
}

void group_commit::count_failure() {
  std::lock_guard lock{mutex_};
  ++counters_.failures;
}

commit_counters group_commit::counters() const {
  std::lock_guard lock{mutex_};
  auto all = counters_;
  all.queued_bytes = waiting_bytes_;
  all.sync_micros_histogram = sync_times_.counts();
  all.write_micros_histogram = write_times_.counts();
  return all;
}

} // namespace pessoa::persistence

#include "actors/index/replica_index.hpp"

#include "actors/environment.hpp"
#include "persistence/index/index_store.hpp"

namespace pessoa::actors {

namespace {

constexpr duration index_delay = std::chrono::milliseconds{50}; // doubles with each failure
constexpr uint32_t index_doublings_max = 7;

bool is_same_loan(const persistence::indexed_log& a, const persistence::indexed_log& b) {
  return !a.owner_before(b) && !b.owner_before(a);
}

} // namespace

replica_index::replica_index(const environment& env, const partition_key& key, persistence::index_kinds kinds,
                             std::function<void(duration)> wake)
    : env_(env), key_(key), kinds_(kinds), wake_(std::move(wake)), index_(env.indexes->index_of(key)) {}

std::optional<error> replica_index::failure() const {
  const std::lock_guard lock{mutex_};
  return failure_;
}

void replica_index::advance(const persistence::indexed_log& log, offset end) {
  const std::lock_guard lock{mutex_};
  if (!is_same_loan(log, log_)) {
    log_ = log;
    is_new_log_ = true;
  }
  committed_end_ = end;
  if (is_new_log_ || end > position()) start_timer(index_delay);
}

void replica_index::ask(question asked) {
  const std::lock_guard lock{mutex_};
  committed_end_ = std::max(committed_end_, asked.needed);
  questions_.push_back(std::move(asked));
  start_job();
}

void replica_index::on_timer() {
  const std::lock_guard lock{mutex_};
  is_timer_set_ = false;
  is_fold_due_ = true;
  start_job();
}

void replica_index::sweep() {
  const std::lock_guard lock{mutex_};
  is_sweep_due_ = true;
  start_job();
}

void replica_index::close() {
  const std::lock_guard lock{mutex_};
  is_closed_ = true;
}

void replica_index::start_timer(duration delay) {
  if (!is_closed_ && !std::exchange(is_timer_set_, true)) wake_(delay);
}

void replica_index::start_job() {
  if (is_closed_ || std::exchange(is_running_, true)) return;
  env_.index_pool->post([self = shared_from_this()] { self->run_job(); });
}

// -- on the pool ---

void replica_index::run_job() {
  std::unique_lock lock{mutex_};
  const auto log = log_;
  const bool is_new_log = std::exchange(is_new_log_, false), sweeps = std::exchange(is_sweep_due_, false);
  const bool has_work =
      std::exchange(is_fold_due_, false)
      || std::ranges::any_of(questions_, [this](const question& each) { return each.needed > position(); });
  const auto end = has_work ? committed_end_ : offset{0};
  lock.unlock();

  // Also without new records: it finds out whether the index still fits the log.
  const auto folded = fold(log, end, is_new_log);
  answer_due(log, folded);
  const auto swept = folded && sweeps ? index_->sweep(log) : result<bool>{false};

  lock.lock();
  is_running_ = false;
  is_new_log_ = is_new_log_ || (is_new_log && !folded);
  is_sweep_due_ = is_sweep_due_ || (swept && *swept);
  is_fold_due_ = is_fold_due_ || (folded && position() < end);
  // A role that has ended says nothing against the index, and the next one advances it.
  const bool has_failed = !folded && folded.error().code != ec::not_leader;
  if (has_failed && failures_ == 0 && folded.error().code != ec::offset_out_of_range
      && folded.error().code != ec::shutting_down)
    env_.log->warn("index", to_string(key_) + ": the index cannot be updated, and this is retried: "
                                + to_string(folded.error()));
  failures_ = has_failed ? failures_ + 1 : 0;
  failure_ = has_failed ? std::optional{folded.error()} : std::nullopt;
  if (has_failed || (folded && position() < committed_end_))
    start_timer(index_delay * (1U << std::min(failures_, index_doublings_max)));
  if (!questions_.empty() || is_fold_due_ || is_sweep_due_) start_job();
}

result<void> replica_index::fold(const persistence::indexed_log& log, offset end, bool is_new_log) {
  PESSOA_TRY(const auto folded, index_->fold(log, kinds_, end, is_new_log));
  position_ = folded.position;
  env_.counters->index_records.fetch_add(static_cast<uint64_t>(folded.records), std::memory_order_relaxed);
  if (!folded.rebuilt) return {};
  env_.counters->indexes_rebuilt.fetch_add(1, std::memory_order_relaxed);
  env_.log->info("index", to_string(key_) + ": the index is rebuilt from the log: " + *folded.rebuilt);
  return {};
}

void replica_index::answer_due(const persistence::indexed_log& log, const result<void>& folded) {
  std::vector<question> due;
  {
    const std::lock_guard lock{mutex_};
    if (!is_same_loan(log, log_)) return; // the questions may be the next role's
    const auto now = env_.time->now();
    for (auto& each : std::exchange(questions_, {})) {
      if (!folded || each.needed <= position() || each.deadline <= now)
        due.push_back(std::move(each));
      else
        questions_.push_back(std::move(each));
    }
  }
  env_.commits->together([&] {
    for (const auto& each : due) {
      if (!folded)
        each.answer(folded.error(), position());
      else if (each.needed <= position())
        each.answer(index_->answer(log, each.what, each.context), position());
    }
  });
}

} // namespace pessoa::actors

#include "actors/replica/replica_table.hpp"

#include "actors/type_ids.hpp"
#include "persistence/table/folded_table.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

namespace {

constexpr duration fold_delay = std::chrono::milliseconds{100}; // doubles with each failure
constexpr uint32_t doublings_max = 8;
constexpr uint32_t failures_max = 5;
// Opening reads the whole table, which would delay a failover to a larger one.
constexpr uint64_t reopened_keys_max = 20'000;

// Answers the queries that the table is far enough for; all of them after an error.
void fold_and_read(persistence::folded_table& table, const persistence::partition_log& log,
                   const environment& env, table_job_done& job) {
  persistence::fold_report report;
  job.outcome = table.fold(log, job.end, report);
  job.used_log = true;
  job.log_failed = report.log_failed;
  if (report.rebuilt) {
    env.counters->tables_rebuilt.fetch_add(1, std::memory_order_relaxed);
    env.log->info("table", to_string(log.key()) + ": the table is rebuilt from the log: " + *report.rebuilt);
  }
  std::erase_if(job.queries, [&](const ptr<table_query>& query) {
    if (!job.outcome) {
      query->reply->answer(job.outcome.error());
      return true;
    }
    if (!table.has_reached(query->end)) return false;
    auto answer = query->read(table);
    if (!answer && !table.has_reached(query->end)) job.outcome = answer.error(); // the table was discarded
    query->reply->answer(std::move(answer));
    return true;
  });
  job.reached = table.has_reached(job.end);
}

} // namespace

replica_table::replica_table(replica_table_options options)
    : options_(std::move(options)), table_(std::make_shared<persistence::folded_table>(
                                        *options_.env->disk, options_.env->table_path(options_.key))) {}

void replica_table::advance(lent_log log, offset end) {
  log_ = std::move(log);
  committed_end_ = end;
  if (committed_end_ != folded_end_ && !running_) start_timer(fold_delay);
}

void replica_table::read(lent_log log, const ptr<table_query>& query) {
  log_ = std::move(log);
  committed_end_ = query->end;
  queries_.push_back(query);
  start_job();
}

void replica_table::start_timer(duration delay) {
  if (!std::exchange(timer_set_, true)) options_.wake(delay);
}

void replica_table::on_timer() {
  timer_set_ = false;
  if (committed_end_ != folded_end_) start_job();
}

void replica_table::start_job() {
  if (running_) return;
  auto job = std::make_shared<table_job_done>();
  job->end = committed_end_;
  job->queries = std::exchange(queries_, {});
  std::erase_if(job->queries, [&](auto& query) { return query->end > job->end; }); // of an earlier role
  auto log = log_.lock();
  if (log == nullptr) return; // the role has ended, which the queries' responders say
  running_ = used_ = true;
  options_.env->reads->post(
      [table = table_, log = std::move(log), job, env = options_.env, me = options_.replica]() mutable {
        fold_and_read(*table, *log, *env, *job);
        table = nullptr;
        log = nullptr; // returned before the result is sent
        caf::anon_send(me, std::move(job));
      });
}

std::optional<error> replica_table::on_job_done(table_job_done& done) {
  running_ = false;
  queries_.insert(queries_.begin(), done.queries.begin(), done.queries.end());
  done.queries.clear();
  if (done.outcome) {
    if (done.reached) failures_ = 0;
    if (done.reached) folded_end_ = done.end;
    if (!done.reached || !queries_.empty())
      start_job();
    else if (committed_end_ != folded_end_)
      start_timer(fold_delay);
    return std::nullopt;
  }
  auto& why = done.outcome.error();
  // The start of the log may move during a job; the next one sees that.
  if (failures_ == 0 && why.code != ec::offset_out_of_range)
    options_.env->log->warn("table",
                            to_string(options_.key)
                                + ": the table cannot be updated, and this is retried: " + to_string(why));
  ++failures_;
  folded_end_ = no_offset;
  start_timer(fold_delay * (1 << std::min(failures_, doublings_max)));
  if (!queries_.empty()) start_job();
  if (done.log_failed) return why;
  if (failures_ < failures_max || why.code == ec::disk_full) return std::nullopt;
  return error{ec::storage_failed, why.message};
}

void replica_table::upkeep(const lent_log& log) {
  if (std::exchange(used_, false) || running_) return;
  auto loan = log.lock();
  if (loan == nullptr || table_->head() == nullptr || table_->size() > reopened_keys_max) return;
  running_ = true;
  options_.env->reads->post(
      [table = table_, loan = std::move(loan), end = folded_end_, me = options_.replica]() mutable {
        std::exchange(table, nullptr)->close();
        loan = nullptr;
        auto done = std::make_shared<table_job_done>();
        done->end = end;
        done->reached = true;
        caf::anon_send(me, std::move(done));
      });
}

std::function<void()> replica_table::closer() const {
  return [table = table_] { table->close(); };
}

} // namespace pessoa::actors

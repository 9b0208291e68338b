#include "tools/cli/queue/job_runner.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/records/queue_progress.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/queue/queue.hpp"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <thread>

namespace pessoa::cli {

namespace {

// Between SIGTERM and SIGKILL.
constexpr std::chrono::seconds job_grace{2};

using jobs::name_of_job;

std::string reason_of_exit(const job_exit& exit) {
  return exit.signal == 0 ? joined("exit status ", exit.status)
                          : joined("signal ", exit.signal, " (", ::strsignal(exit.signal), ")");
}

std::string with_error_output(const std::string& reason, job_errors* errors) {
  const auto tail = errors != nullptr ? errors->tail(death_reason_bytes_max - reason.size() - 1) : "";
  return tail.empty() ? reason : reason + "\n" + tail;
}

client::error cannot_execute(const std::string& program, int number) {
  client::error why{ec::internal,
                    joined("cannot run ", pessoa::quoted(program), ": ", std::strerror(number))};
  why.hint = number == ENOEXEC || number == ENOENT
                 ? "a script needs a first line such as #!/bin/sh, which names an interpreter that exists"
                 : "check that the program runs in a shell";
  return why;
}

} // namespace

stop_cause job_runner::run() {
  std::thread supervisor{[this] { supervise(); }};
  const auto credit = static_cast<size_t>(std::min(limits_.parallel, limits_.count.value_or(INT64_MAX)));
  for (bool goes_on = true; goes_on;) {
    const auto outcome = worker_.process(credit, [this](const job& next) { take(next); });
    const std::lock_guard lock{mutex_};
    if (!outcome && outcome.error().code == ec::corrupt_message)
      term_.warn(outcome.error().message);
    else if (!outcome)
      set_cause({stop_cause::kind::failed, outcome.error()});
    goes_on = takes_jobs_ = !cause_;
  }
  signals_.wake();
  supervisor.join();
  const std::lock_guard lock{mutex_};
  return *cause_;
}

void job_runner::stop(stop_cause cause) {
  const std::lock_guard lock{mutex_};
  if (!cause_) set_cause(std::move(cause));
}

bool job_runner::is_idle() const {
  const std::lock_guard lock{mutex_};
  return running_.empty() && !cause_;
}

uint64_t job_runner::lost_before_stop() const {
  const std::lock_guard lock{mutex_};
  return lost_before_stop_;
}

void job_runner::set_cause(stop_cause cause) {
  using enum stop_cause::kind;
  if (!cause_) {
    lost_before_stop_ = worker_.counts().lost;
    worker_.stop();
    if (!running_.empty() && cause.is == interrupted)
      term_.say("stopping after " + number_of(std::ssize(running_), "running job")
                + "; Ctrl-C kills them now");
  }
  if (!cause_ || (cause.is == failed && cause_->is != failed)) cause_ = std::move(cause);
}

void job_runner::refuse_to_start(const job& untried, client::error why) {
  // Stopping comes first, or the worker would ask for this job again.
  set_cause({stop_cause::kind::failed, std::move(why)});
  untried.give_back();
}

// None: the job has been rejected or given back.
std::optional<client::received> job_runner::decode(const job& next) {
  const auto goes_on = [&] {
    const std::lock_guard lock{mutex_};
    return !cause_ && !next.is_lost();
  };
  if (!decoding_.await(*next, goes_on)) {
    next.give_back();
    return std::nullopt;
  }
  auto decoded = decoding_.to_text(*next);
  if (decoded) return std::move(*decoded);
  const std::lock_guard lock{mutex_};
  if (registry::is_bad_record(decoded.error())) {
    next.reject(decoded.error().message);
    term_.warn(name_of_job(next) + ": " + decoded.error().message + "; rejected");
  } else {
    refuse_to_start(next, decoded.error());
  }
  return std::nullopt;
}

result<pid_t> job_runner::start(const job& next, job_input& input) {
  std::shared_ptr<job_errors> errors;
  if (relay_ != nullptr) {
    PESSOA_TRY(auto opened, relay_->open());
    input.errors = std::move(opened.writing_end);
    errors = std::move(opened.errors);
  }
  PESSOA_TRY(const auto process, processes_.start(input));
  running_.emplace(process, running_job{next, clock::now(), std::move(errors)});
  return process;
}

void job_runner::take(const job& next) {
  const auto passes =
      program::passes_repeat_policy(*next, limits_.repeated_rows, program::repeated_rows_flag);
  if (!passes) {
    const std::lock_guard lock{mutex_};
    return refuse_to_start(next, passes.error());
  }
  if (!*passes) return next.accept();
  const auto record = decode(next);
  if (!record) return;
  auto input = inputs_.make(*record, next.deliveries());
  std::unique_lock lock{mutex_};
  // A lost job has freed its credit, but its process may still run.
  process_ended_.wait(lock, [&] { return std::ssize(running_) < limits_.parallel; });
  if (cause_ || signals_.is_stop_asked() || next.is_lost()) return next.give_back();
  const auto process = input ? start(next, *input) : input.error();
  if (!process) {
    client::error why = process.error();
    why.hint = "run fewer jobs at a time, or raise the limits of this process";
    return refuse_to_start(next, std::move(why));
  }
  if (input->omits_variables && !std::exchange(told_of_omission_, true))
    term_.warn(
        name_of_job(next)
        + ": its key or headers do not fit into a variable; such jobs have them only in $PESSOA_JOB_FILE");
  if (++started_ == limits_.count) set_cause({stop_cause::kind::counted});
}

void job_runner::finish(const running_job& done, const job_exit& exit) {
  const auto& ended = done.of;
  if (exit.exec_error != 0) return refuse_to_start(ended, cannot_execute(program_, exit.exec_error));
  if (ended.is_lost()) {
    ended.release();
    return term_.warn(name_of_job(ended) + ": lost, so another worker may run it");
  }
  if (!done.terminated && exit.status == 0 && exit.signal == 0) return ended.accept();
  if (!done.terminated && exit.status == rejecting_status) {
    ended.reject(with_error_output(reason_of_exit(exit), done.errors.get()));
    return term_.warn(name_of_job(ended) + ": " + reason_of_exit(exit) + "; rejected");
  }
  // Every program that writes would fail now, through no fault of its job.
  if (term_.reader_gone()) {
    set_cause({stop_cause::kind::interrupted});
    return ended.give_back();
  }
  const auto reason = done.terminated && limits_.timeout
                          ? "timed out after " + format_milliseconds(limits_.timeout->count())
                          : reason_of_exit(exit);
  ended.release(with_error_output(reason, done.errors.get()));
  term_.warn(name_of_job(ended) + ": " + reason + "; released");
}

void job_runner::end_overdue_processes() {
  const auto now = clock::now();
  for (auto& [process, each] : running_) {
    if (each.terminated) {
      if (now - *each.terminated >= job_grace) processes_.send(process, SIGKILL);
    } else if (each.of.is_lost() || (limits_.timeout && now - each.started >= *limits_.timeout)) {
      each.terminated = now;
      processes_.send(process, SIGTERM);
    }
  }
}

void job_runner::tell_of_troubles() {
  constexpr std::chrono::seconds quiet{3}; // a failover is over by then
  const auto troubles = worker_.troubles();
  const auto now = clock::now();
  if (troubles.empty()) {
    tell_trouble_at_ = clock::time_point::max();
    if (!std::exchange(told_trouble_, {}).empty()) term_.say("the cluster answers again");
    return;
  }
  tell_trouble_at_ = std::min(tell_trouble_at_, now + quiet);
  if (now < tell_trouble_at_ || troubles.back() == told_trouble_) return;
  told_trouble_ = troubles.back();
  tell_trouble_at_ = now + quiet;
  term_.warn("waiting: " + told_trouble_);
}

void job_runner::supervise() {
  // Nothing wakes it for a timeout or a lost job.
  constexpr std::chrono::milliseconds check_interval{100};
  for (;; signals_.wait_for(check_interval)) {
    tell_of_troubles();
    const std::lock_guard lock{mutex_};
    if (signals_.is_stop_asked() || term_.reader_gone()) set_cause({stop_cause::kind::interrupted});
    while (const auto exit = processes_.collect()) {
      finish(running_.extract(exit->process).mapped(), *exit);
      process_ended_.notify_one();
    }
    if (!takes_jobs_ && running_.empty()) return;
    end_overdue_processes();
  }
}

} // namespace pessoa::cli

#include "services/jobs/url_runner.hpp"

#include "client/worker/first_topic_id.hpp"
#include "services/program/interrupt.hpp"

namespace pessoa::jobs {

namespace {

using enum stop_cause::kind;

// Signals and held jobs are looked at so often.
constexpr std::chrono::milliseconds turn_time{50};

} // namespace

url_runner::url_runner(program::console& term, const client::cluster& cluster, client::queue_worker& worker,
                       url_endpoint to, job_limits limits, const schemas::decoding_setup& decoding)
    : term_(term), cluster_(cluster), worker_(worker), to_(std::move(to)), limits_(limits),
      decoding_(decoding, [&term](const std::string& text) { term.warn(text); }),
      pace_(static_cast<size_t>(limits.parallel)) {}

stop_cause url_runner::run() {
  const program::interrupts signals{term_.stop_token()};
  const auto goes_on = [&] {
    const std::lock_guard lock{mutex_};
    if (signals.raised()) set_cause({interrupted});
    return !cause_;
  };
  for (auto report_at = clock::now(); goes_on();) {
    if (to_.report && clock::now() >= report_at) {
      report_at = clock::now() + std::chrono::seconds{1};
      const std::lock_guard lock{mutex_};
      to_.report(trouble_);
    }
    const auto room = await_room();
    if (room == 0) continue;
    const auto jobs = worker_.poll(room, turn_time);
    if (!jobs && jobs.error().code == ec::corrupt_message) term_.warn(jobs.error().message);
    if (!jobs && jobs.error().code != ec::corrupt_message) stop({failed, jobs.error()});
    if (!jobs) continue;
    for (const auto& each : *jobs)
      if (const auto taken = take(each, goes_on); !taken) {
        stop({failed, taken.error()});
        each.give_back();
      }
  }
  std::unique_lock lock{mutex_};
  if (in_flight_ > 0) term_.say(joined("stopping when the requests in flight are answered: ", in_flight_));
  has_finished_.wait(lock, [this] { return in_flight_ == 0; });
  let_go(clock::time_point::max());
  return *cause_;
}

// The number of further jobs that may begin.
size_t url_runner::await_room() {
  const auto find_room = [this] {
    auto allowed = pace_.allowed(clock::now());
    if (limits_.count) allowed = std::min(allowed, static_cast<size_t>(*limits_.count - delivered_));
    return cause_ ? 0 : allowed - std::min(allowed, in_flight_);
  };
  std::unique_lock lock{mutex_};
  has_finished_.wait_for(lock, turn_time, [&] { return find_room() > 0; });
  let_go(clock::now());
  return find_room();
}

// An error is not the job's fault.
client::result<void> url_runner::take(const job& next, const std::function<bool()>& goes_on) {
  PESSOA_TRY(const bool passes,
             program::passes_repeat_policy(*next, limits_.repeated_rows, to_.repeat_setting));
  if (!passes) next.accept();
  if (!passes) return {};
  if (!goes_on() || !decoding_.await(*next, goes_on)) {
    next.give_back();
    return {};
  }
  const auto reject = [&](const std::string& reason) {
    next.reject(reason);
    term_.warn(name_of_job(next) + ": " + reason + "; rejected");
    return client::result<void>{};
  };
  const auto record = decoding_.to_text(*next);
  if (!record)
    return registry::is_bad_record(record.error()) ? reject(record.error().message) : record.error();
  PESSOA_TRY(const auto topic_id, first_topic_id(*record));
  auto request = make_job_request(*record, to_.queue, topic_id, next.deliveries());
  if (!request) return reject(request.error().message);
  request->time_max = std::chrono::ceil<std::chrono::seconds>(limits_.timeout.value_or(usual_job_timeout));
  const std::lock_guard lock{mutex_};
  waiting_.push_back({next, std::move(*request), std::string{record->value.value_or("")}});
  if (++in_flight_ > threads_.size())
    threads_.emplace_back([this](const std::stop_token& stop) { post_jobs(stop); });
  has_work_.notify_one();
  return {};
}

// A topic that is deleted ends the run, so its id is asked once.
client::result<std::string> url_runner::first_topic_id(const client::received& record) {
  auto known = topics_.find(record.topic);
  if (known == topics_.end()) {
    PESSOA_TRY(auto found, cluster_.topic(record.topic));
    known = topics_.emplace(record.topic, std::move(found)).first;
  }
  return client::first_topic_id(known->second, record.partition, record.offset);
}

void url_runner::post_jobs(const std::stop_token& stop) {
  const auto post = to_.make_poster();
  for (std::unique_lock lock{mutex_}; has_work_.wait(lock, stop, [this] { return !waiting_.empty(); });) {
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    next.request.body = next.body;
    const auto outcome = post(std::move(next.request));
    lock.lock();
    finish(next.of, outcome);
    --in_flight_;
    has_finished_.notify_one();
  }
}

void url_runner::finish(const job& done, const post_result& outcome) {
  const auto now = clock::now();
  const auto fate = judge(outcome);
  const auto retry_after = [&] {
    return outcome.answer ? outcome.answer->retry_after() : std::chrono::seconds{};
  };
  if (fate == job_fate::refused || fate == job_fate::unreachable) {
    const auto stands_back_until = pace_.note_refusal(now, retry_after());
    if (std::exchange(trouble_, outcome.text).empty())
      term_.warn(joined("the endpoint takes no jobs, so they wait: ", trouble_, "; at ", name_of_job(done)));
    // Another worker may reach its endpoint.
    if (fate == job_fate::unreachable) return done.give_back();
    held_.emplace(stands_back_until, held_job{done, std::nullopt});
    return;
  }
  pace_.note_answer();
  const auto was_refused = [](const auto& each) { return !each.second.reason; };
  if (!trouble_.empty() && std::ranges::none_of(held_, was_refused)) {
    trouble_.clear();
    term_.say("the endpoint takes jobs again");
  }
  if (++delivered_ == limits_.count) set_cause({counted});
  if (fate == job_fate::accepted) return done.accept();
  term_.warn(name_of_job(done) + ": " + outcome.text
             + (fate == job_fate::rejected ? "; rejected" : "; released"));
  if (fate == job_fate::rejected) return done.reject(outcome.text);
  held_.emplace(now + retry_after(), held_job{done, outcome.text});
}

void url_runner::let_go(clock::time_point until) {
  for (; !held_.empty() && held_.begin()->first <= until; held_.erase(held_.begin())) {
    const auto& [of, reason] = held_.begin()->second;
    reason ? of.release(*reason) : of.give_back();
  }
}

void url_runner::set_cause(stop_cause cause) {
  if (!cause_) lost_before_stop_ = worker_.counts().lost;
  if (!cause_ || (cause.is == failed && cause_->is != failed)) cause_ = std::move(cause);
}

void url_runner::stop(stop_cause cause) {
  const std::lock_guard lock{mutex_};
  set_cause(std::move(cause));
}

bool url_runner::is_idle() const {
  const std::lock_guard lock{mutex_};
  return in_flight_ == 0 && held_.empty() && !cause_;
}

uint64_t url_runner::lost_before_stop() const {
  const std::lock_guard lock{mutex_};
  return lost_before_stop_;
}

} // namespace pessoa::jobs

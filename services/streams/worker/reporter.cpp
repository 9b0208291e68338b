#include "services/streams/worker/reporter.hpp"

#include "client/worker/record_writer.hpp"
#include "services/streams/status/judgement.hpp"
#include "services/streams/worker/reports_topic.hpp"

#include <chrono>
#include <utility>

namespace pessoa::streams {

namespace {

using std::chrono::seconds;

constexpr duration counts_interval = seconds{5}, last_report_time_max = seconds{5},
                   settling_time = seconds{3}, report_retry_pause = seconds{1}, refusal_pause = seconds{600};

// Whether a worker that joins now has yet to show that the last error is past.
bool follows_error(const application_reports& reports, client::group_description group) {
  // Workers that start together do not speak for each other.
  std::erase_if(group.members, [&](const auto& member) { return !reports.workers.contains(member.id); });
  const auto status = judge(reports, group);
  return status.condition != condition::stalled && status.last_error && !status.last_error->is_past;
}

} // namespace

reporter::reporter(cluster_access& cluster, const client::group_engine& group, std::string application,
                   reported_statement statement, settings options)
    : cluster_(cluster), group_(group), application_(std::move(application)),
      statement_(std::move(statement)), options_(std::move(options)) {}

void reporter::start(const client::known_topic& home) {
  home_ = home.info;
  own_.since_ms = cluster_.core()->wall().value();
  life_.emplace(keep_reporting());
}

void reporter::poll() {
  if (!life_) return;
  observe();
  const bool had_news = has_news();
  if (life_->poll()) life_.reset();
  if (own_.has_ended() && had_news && !has_news()) cluster_.step_within(duration::zero());
}

// -- the worker's state ---

void reporter::observe() {
  if (auto member = group_.member_id(); !member.empty() && member != member_) {
    member_ = std::move(member);
    member_since_ = cluster_.now();
    ++version_;
  }
  if (member_.empty() || own_.has_ended()) return;
  std::optional<error> stall;
  bool works = cluster_.now() - member_since_ >= settling_time;
  for (const auto& [name, task] : findings_.tasks) {
    if (!stall) stall = task->find_stall();
    works = works && task->works();
  }
  if (const auto& trouble = cluster_.lasting_trouble(); !stall && !trouble.empty())
    stall = with_remedy(ec::timed_out, "the input cannot be read: " + trouble, "pessoa cluster health");
  has_worked_ = has_worked_ || (works && !stall);
  if (stall) {
    // The cause may differ from one attempt to the next.
    constexpr int64_t stall_update_ms = 60'000;
    if (own_.state != condition::stalled || !own_.error
        || cluster_.core()->wall().value() - own_.error->time_ms >= stall_update_ms)
      change_state(condition::stalled, stall);
  } else if (own_.state == condition::stalled || (own_.state == condition::restarting && has_worked_)) {
    change_state(condition::running);
  }
}

void reporter::change_state(condition state, const std::optional<error>& cause) {
  const auto now = cluster_.core()->wall().value();
  if (std::exchange(own_.state, state) != state) own_.since_ms = now;
  own_.error.reset();
  if (cause) {
    own_.error = make_reported_error(*cause, now);
    own_.error->ended_worker = state == condition::failed;
    own_.error->statement = statement_.text;
    unwritten_error_ = own_.error;
  }
  ++version_;
}

void reporter::forget_rows(const error& unquoted) {
  unquoted_ = make_reported_error(unquoted, 0);
  findings_.latest_causes = {};
  ++version_;
}

void reporter::note_end(const std::optional<error>& failure) {
  if (own_.has_ended() && (has_failure_ || !failure)) return;
  observe();
  has_failure_ = failure.has_value();
  auto outcome = failure ? result<void>{*failure} : result<void>{};
  if (options_.explain_end) outcome = options_.explain_end(outcome);
  if (outcome)
    change_state(condition::stopped);
  else
    change_state(condition::failed, outcome.error());
}

routine<void> reporter::finish() {
  const auto deadline = cluster_.now() + last_report_time_max;
  while (life_ && !is_refused_ && has_news()) {
    if (cluster_.now() >= deadline) {
      options_.log("warning: the end of this worker could not be reported in time, so 'pessoa streams "
                   "describe' may call it lost");
      break;
    }
    PESSOA_AWAIT_CHECK(cluster_.yield(deadline - cluster_.now()));
  }
  // A read that is under way would keep the topic assigned.
  life_.reset();
  co_return result<void>{};
}

// -- writing ---

bool reporter::has_news() const {
  if (member_.empty()) return false;
  const auto& causes = findings_.latest_causes;
  const bool has_findings = !findings_.latest_counts.empty() || !causes.row.empty() || !causes.result.empty();
  return version_ != written_version_ || !unconfirmed_counts_.empty()
         || (has_findings && (own_.has_ended() || cluster_.now() >= counts_due_));
}

routine<void> reporter::keep_reporting() {
  for (bool has_warned = false;;) {
    PESSOA_AWAIT(const auto ended, report());
    if (ended) co_return ended;
    const auto& why = ended.error();
    is_refused_ = is_permanent(why) && why.code != ec::unknown_topic && why.code != ec::unknown_topic_id;
    if (is_refused_ && !std::exchange(has_warned, true))
      options_.log(joined("warning: this worker cannot leave its reports in topic ",
                          reports_topic(application_),
                          ", so 'pessoa streams describe' will not show its errors: ", to_string(why)));
    PESSOA_AWAIT_CHECK(cluster_.sleep(is_refused_ ? refusal_pause : report_retry_pause));
    is_refused_ = false;
    // After a reset, the topic of reports must not come back.
    PESSOA_AWAIT(const auto home, find_topic(cluster_, home_.name));
    if (home ? home->info.id != home_.id : home.error().code == ec::unknown_topic) co_return result<void>{};
    ++version_;
  }
}

// Ends only with an error.
routine<void> reporter::report() {
  PESSOA_AWAIT_TRY(auto stored, open_reports(cluster_, application_, home_, options_.replicas));
  PESSOA_AWAIT_TRY(auto others, look_at_group(cluster_, application_));
  while (member_.empty())
    PESSOA_AWAIT_CHECK(cluster_.yield());
  stored.workers.erase(member_);
  stored.foreign_workers.erase(member_); // another cluster may have given the same id
  std::erase_if(others.members, [this](const client::group_member& each) { return each.id == member_; });
  if (own_.state == condition::running && !has_worked_ && follows_error(stored, others))
    change_state(condition::restarting);
  // Later, this worker's own series could be taken for one that no task continues.
  auto first_records = written_member_.empty() ? tidy_reports(stored, others) : std::vector<client::record>{};
  if (stored.statement != statement_)
    first_records.push_back(application_reports::statement_record(statement_));

  client::record_writer writer{cluster_};
  for (;;) {
    while (!has_news())
      PESSOA_AWAIT_CHECK(cluster_.yield());
    client::group_description group;
    const bool names_peers = own_.state == condition::stopped && version_ != written_version_;
    if (names_peers) {
      PESSOA_AWAIT_TRY(group, look_at_group(cluster_, application_));
    }
    const auto version = version_;
    const auto member = member_;
    std::vector<client::record> records;
    if (unwritten_error_)
      records.push_back(stored.error_record(stored.last_error.emplace(*unwritten_error_)));
    if (unquoted_) collect_forgetting(stored, records);
    if (version != written_version_) {
      auto own = own_;
      for (const auto& each : group.members)
        if (own.state == condition::stopped && each.id != member) own.peers.insert(each.id);
      records.push_back(stored.worker_record(member, own));
    }
    if (!written_member_.empty() && written_member_ != member)
      records.push_back(application_reports::worker_deletion(written_member_));
    for (auto& each : std::exchange(first_records, {}))
      records.push_back(std::move(each));
    for (auto& each : collect_counts(stored))
      records.push_back(std::move(each));
    PESSOA_AWAIT_CHECK(writer.write(reports_topic(application_), std::move(records)));
    written_member_ = member;
    written_version_ = version;
    if (version == version_) {
      unwritten_error_.reset();
      unquoted_.reset();
    }
    unconfirmed_counts_.clear();
  }
}

void reporter::collect_forgetting(application_reports& stored, std::vector<client::record>& records) const {
  records.append_range(application_reports::cause_deletions());
  auto& last = stored.last_error;
  if (own_.error || !last || !unquoted_ || last->remedy != unquoted_->remedy) return;
  if (std::exchange(last->message, unquoted_->message) == unquoted_->message) return;
  records.push_back(stored.error_record(*last));
}

std::vector<client::record> reporter::collect_counts(const application_reports& stored) {
  for (const auto& [id, counts] : std::exchange(findings_.latest_counts, {}))
    if (const auto copy = stored.series.find(id); copy == stored.series.end() || copy->second != counts)
      unconfirmed_counts_[id] = counts;
  auto records = application_reports::cause_records(std::exchange(findings_.latest_causes, {}));
  // A new time comes with a new count, so has_news() need not ask for it.
  for (auto& each : application_reports::time_records(std::exchange(findings_.latest_times, {})))
    records.push_back(std::move(each));
  for (const auto& [id, counts] : unconfirmed_counts_)
    records.push_back(application_reports::series_record(id, counts));
  if (!records.empty()) counts_due_ = cluster_.now() + counts_interval;
  return records;
}

} // namespace pessoa::streams

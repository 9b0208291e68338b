#include "services/streams/worker/task_report.hpp"

#include <chrono>
#include <utility>

namespace pessoa::streams {

namespace {

constexpr duration proving_time = std::chrono::seconds{3}, stall_time = std::chrono::seconds{10};

} // namespace

task_report::task_report(task_findings& findings, const cluster_access& cluster, std::string name,
                         size_t stage, int32_t partition)
    : findings_(findings), cluster_(cluster), name_(std::move(name)),
      id_suffix_(joined('.', stage, '.', partition)) {
  findings_.tasks[name_] = this;
}

task_report::~task_report() { findings_.tasks.erase(name_); }

void task_report::open(const std::vector<client::group_position>& offsets) {
  opened_at_ = cluster_.now();
  series_.reset();
  published_ = {};
  for (const auto& offset : offsets) {
    auto found = count_series::from_metadata(offset.metadata);
    if (!found) continue;
    // Ids begin with the time.
    if (!series_
        || (found->id == series_->id ? is_newer(found->counts, series_->counts) : found->id > series_->id))
      series_ = std::move(found);
  }
  // The former owner may have been killed before it made the copy.
  publish_counts();
}

void task_report::begin_commit(const metrics& counted, std::vector<client::group_position>& positions) {
  if (works()) failures_ = 0;
  committing_since_ = cluster_.now();
  const problem_counts change{counted.late_records,      counted.bad_records,  counted.bad_rows,
                              counted.withdrawn_results, counted.missing_rows, counted.missing_results,
                              counted.unmatched_records};
  if (!series_ && change == problem_counts{}) return;
  if (!series_) series_ = count_series{joined(cluster_.core()->wall().value(), id_suffix_)};
  series_->counts = events_of(series_->counts);
  series_->counts += change;
  for (auto& position : positions)
    series_->append_to(position.metadata);
}

void task_report::end_commit() {
  committing_since_.reset();
  failures_ = 0;
  publish_counts();
}

void task_report::publish_counts() {
  if (series_ && events_of(series_->counts) != published_)
    findings_.latest_counts[series_->id] = published_ = events_of(series_->counts);
}

void task_report::note_failure(const error& why) {
  if (works()) failures_ = 0;
  const bool was_stalled = find_stall().has_value();
  if (failures_ == 0) failing_since_ = committing_since_.value_or(cluster_.now());
  failures_ += was_stalled ? 2 : 1;
  last_failure_ = why;
  opened_at_.reset();
  committing_since_.reset();
}

// A task that commits all the time is seldom seen between two commits.
bool task_report::works() const {
  if (!opened_at_ || cluster_.now() - *opened_at_ < proving_time) return false;
  return !committing_since_ || (failures_ == 0 && cluster_.now() - *committing_since_ < stall_time);
}

// After a single quick failure, the task may just be restoring its state.
std::optional<error> task_report::find_stall() const {
  if (works()) return std::nullopt;
  const auto now = cluster_.now();
  if (failures_ > 1 && now - failing_since_ >= stall_time) {
    auto why = last_failure_;
    why.message = "task " + name_ + " goes back to its last commit again and again: " + why.message;
    if (why.hint.empty()) why.hint = "pessoa cluster health";
    return why;
  }
  if (!committing_since_ || now - *committing_since_ < stall_time) return std::nullopt;
  return with_remedy(ec::timed_out, "task " + name_ + " is waiting for its results to be stored",
                     "pessoa cluster health");
}

} // namespace pessoa::streams

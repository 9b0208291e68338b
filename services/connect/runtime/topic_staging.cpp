#include "services/connect/runtime/topic_staging.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::connect {

namespace {

constexpr std::chrono::seconds progress_interval{5};

} // namespace

topic_staging::topic_staging(context& shared, std::shared_ptr<sink> destination, std::string topic)
    : staging(shared), destination_(std::move(destination)), topic_(std::move(topic)),
      interval_(dynamic_cast<staged_sink&>(*destination_).commit_interval()) {}

topic_staging::~topic_staging() {
  context_.calls.post(
      [to = std::move(destination_), topic = topic_] { dynamic_cast<staged_sink&>(*to).close_topic(topic); });
}

// -- calls of the sink ---

template <class Call>
routine<void> topic_staging::call_sink(Call call) {
  const auto events = std::make_shared<sink_events>();
  const std::function<result<void>()> work = [to = destination_, events, call] {
    auto outcome = without_exceptions([&] { return call(dynamic_cast<staged_sink&>(*to)); });
    *events = to->take_events();
    return outcome;
  };
  const auto generation = generation_;
  PESSOA_AWAIT(const auto outcome, context_.call<void>(work));
  context_.report(*events);
  if (!outcome) fail(generation, outcome.error());
  co_return check(generation);
}

// A failure shows as a new generation.
routine<void> topic_staging::finish_call() {
  while (call_ && !call_->poll())
    PESSOA_AWAIT_CHECK(context_.cluster.yield());
  if (call_) context_.cluster.step_within(duration::zero());
  call_.reset();
  co_return result<void>{};
}

// Empty if the topic has no cuts.
routine<std::string> topic_staging::find_owner() {
  const auto generation = generation_;
  PESSOA_AWAIT(const auto owners, find_partitions_with_cuts(context_.cluster, std::vector(1, topic_)));
  if (!owners) fail(generation, owners.error());
  PESSOA_CO_CHECK(check(generation));
  co_return owners->empty() ? std::string{} : owners->begin()->first;
}

routine<void> topic_staging::run_opening(client::topic_info topic) {
  PESSOA_AWAIT_TRY(const auto owner, find_owner());
  const auto open = [topic, memory_bytes = context_.options.memory_bytes](staged_sink& to) {
    return to.open_topic(topic, memory_bytes);
  };
  PESSOA_AWAIT_CHECK(call_sink(open));
  topic_id_ = topic.id;
  if (!owner.empty()) gate_.emplace(make_gate(owner));
  commit_at_ = context_.cluster.now() + interval_;
  report_at_ = context_.cluster.now() + progress_interval;
  co_return result<void>{};
}

// A batch whose write is under way may be committed too. Its offset follows with the next commit.
routine<void> topic_staging::run_commit() {
  PESSOA_AWAIT_TRY(const auto owner, find_owner());
  if (owner != (gate_ ? gate_->owner() : "")) {
    fail(generation_, starts_again("topic " + topic_ + " has another owner"));
    co_return result<void>{};
  }
  const auto content = begin_commit();
  const bool is_complete = have_all_arrived();
  was_idle_ = !has_staged();
  const auto store = [topic = topic_](staged_sink& to) { return to.commit(topic); };
  PESSOA_AWAIT_CHECK(call_sink(store));
  end_commit(content);
  commit_at_ = context_.cluster.now() + interval_;
  if (is_complete && !std::exchange(has_caught_up_, true))
    context_.options.log("topic " + topic_ + " has caught up");
  co_return result<void>{};
}

routine<void> topic_staging::run_search() {
  const auto generation = generation_;
  PESSOA_AWAIT(auto newest, gate_->ask_for_newest());
  PESSOA_CO_CHECK(check(generation));
  if (!newest) {
    fail(generation, newest.error());
  } else if (!newest->contains(topic_) || (gate_->has_cut() && !is_complete_cut(*newest))) {
    fail(generation, starts_again(gate_->owner() + " has begun anew"));
  } else {
    const bool exists = is_complete_cut(*newest);
    if (!exists || (gate_->has_news() && !gate_->is_short_of(*newest))) gate_->await_later_cut(*newest);
    partition_count_ = std::max(partition_count_, newest->at(topic_).ends.size());
    if (exists) gate_->aim_at(std::move(*newest));
  }
  co_return result<void>{};
}

// -- the tasks ---

routine<uint64_t> topic_staging::join(client::topic_info topic, int32_t partition) {
  const auto generation_before = generation_;
  PESSOA_AWAIT_CHECK(finish_call());
  PESSOA_CO_CHECK(check(generation_before));
  if (topic_id_ != topic.id || members_.empty()) {
    if (!topic_id_.empty()) fail(generation_, unavailable("topic " + topic_ + " is opened again"));
    call_.emplace(run_opening(topic));
  }
  members_.insert(partition);
  partition_count_ = topic.partitions.size();
  const auto generation = generation_;
  PESSOA_AWAIT_CHECK(finish_call());
  PESSOA_CO_CHECK(check(generation));
  co_return generation;
}

void topic_staging::fail(uint64_t generation, const error& why) {
  if (generation != generation_) return;
  end_generation(why);
  topic_id_.clear();
  arrivals_.clear();
  gate_.reset();
  has_caught_up_ = was_idle_ = false;
}

void topic_staging::note_progress(int32_t partition, int64_t remaining, bool has_arrived) {
  arrivals_[partition] = {remaining, has_arrived};
  if (has_caught_up_ || context_.cluster.now() < report_at_) return;
  report_at_ = context_.cluster.now() + progress_interval;
  int64_t all = 0;
  for (const auto& [index, each] : arrivals_)
    all += each.remaining;
  if (all > 0)
    context_.options.log(joined("topic ", topic_, " is catching up: at most ", all, " records to go"));
}

bool topic_staging::have_all_arrived() const {
  return arrivals_.size() >= std::max(partition_count_, progress_.size())
         && std::ranges::all_of(arrivals_, [](const auto& entry) { return entry.second.has_arrived; });
}

bool topic_staging::has_staged() const {
  return std::ranges::any_of(progress_,
                             [](const auto& entry) { return entry.second.staged > entry.second.durable; });
}

// Without a cut, nothing is staged.
bool topic_staging::may_commit() const {
  return !gate_ || !gate_->has_cut() || (gate_->reader_count() >= partition_count_ && gate_->is_at_cut());
}

bool topic_staging::needs_cut() {
  return gate_ && gate_->reader_count() >= partition_count_ && !gate_->is_under_way()
         && (gate_->has_news() || !may_commit()) && gate_->may_ask();
}

// Records that follow a start or an idle interval need not wait.
bool topic_staging::is_commit_due() const {
  if (!may_commit()) return false;
  return context_.cluster.now() >= commit_at_
         || ((!has_caught_up_ || was_idle_) && have_all_arrived() && (!has_caught_up_ || has_staged()));
}

routine<void> topic_staging::advance(uint64_t generation) {
  if (call_) co_return result<void>{};
  if (is_commit_due())
    call_.emplace(run_commit());
  else if (needs_cut())
    call_.emplace(run_search());
  PESSOA_AWAIT_CHECK(finish_call());
  co_return check(generation);
}

routine<void> topic_staging::commit(uint64_t generation) {
  PESSOA_CO_CHECK(check(generation));
  PESSOA_ASSERT(may_commit(), topic_);
  if (!call_) call_.emplace(run_commit());
  PESSOA_AWAIT_CHECK(finish_call());
  co_return check(generation);
}

} // namespace pessoa::connect

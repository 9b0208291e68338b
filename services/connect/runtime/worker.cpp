#include "services/connect/runtime/worker.hpp"
#include "schema/error_reasons.hpp"

#include "client/rpc/group_calls.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/replacement_watch.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/connect/runtime/source_runner.hpp"
#include "services/connect/runtime/topic_patterns.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;

constexpr duration stop_time_max = 10s, status_pause = 250ms, source_status_interval = 5s,
                   end_check_pause = 50ms, input_check_pause = 3s, topic_pause_max = 500ms,
                   standby_pause = 5ms;

client::client_config config_for_connector(const worker_options& options) {
  auto config = options.client;
  config.group = options.of->group();
  config.read_committed = true;
  config.reset = client::offset_reset::none;
  config.fetch_ahead_bytes_max = options.memory_bytes / 8;
  config.transactional_id.clear();
  config.acks = client::ack_level::all;
  config.idempotent = true;
  config.linger = 5ms;
  config.batch_bytes = 256 << 10;
  config.request_bytes_max = record_bytes_max;
  config.buffer_bytes = record_bytes_max + (64 << 10);
  return config;
}

constexpr auto is_closing = [](const auto& entry) { return entry.second->closing(); };

bool is_held(const result<bool>& standing) {
  return !standing && standing.error().code == ec::invalid_record;
}

task_status status_of(const task& running) {
  auto status = running.progress().status;
  if (running.is_behind()) status.gauges[behind_gauge] = 1;
  return status;
}

} // namespace

worker::worker(const std::shared_ptr<client::engine>& core, call_queue& calls, const worker_options& options)
    : cluster_(core, config_for_connector(options)),
      group_(core, std::make_shared<client::group_engine>(core, cluster_.config(), cluster_.waker())),
      context_{options, cluster_, *group_.shared(), calls}, setup_(context_, "setup"),
      reports_(options.of->make_reports ? options.of->make_reports(context_) : nullptr), life_(live()),
      publishing_(keep_publishing()) {
  if (options.of->is_source()) return;
  sink_->destination = options.of->make_sink();
  sink_->limits = sink_->destination->limits();
  if (sink_->is_stepping()) placement_.emplace(context_, sink_);
}

worker::~worker() {
  inputs_.reset();
  tasks_.clear();
  context_.release(std::move(sink_->destination));
}

std::optional<result<void>> worker::step() {
  cluster_.begin_step();
  group_->polled();
  if (cluster_.closed()) fail({ec::shutting_down, "the cluster's connection was closed"});
  const bool gives_up = stop_by_ && (!joined_ || cluster_.closed() || cluster_.now() >= *stop_by_);
  if (!gives_up && !life_.poll()) {
    report();
    return std::nullopt;
  }
  if (gives_up && !tasks_.empty())
    context_.options.log("stopped before the last batch was answered: the next owner finds out");
  if (failure_) return *failure_;
  return gives_up ? result<void>{} : life_.take();
}

void worker::stop() {
  if (!stop_by_) stop_by_ = cluster_.now() + stop_time_max;
  for (auto& [at, running] : tasks_)
    running->close();
  cluster_.step_within(duration::zero());
}

void worker::fail(const error& why) {
  if (!failure_) failure_ = why;
  stop();
}

routine<void> worker::live() {
  if (context_.of().stand_by) PESSOA_AWAIT_CHECK(catch_up());
  if (reports_) PESSOA_AWAIT_CHECK(reports_->prepare());
  PESSOA_AWAIT_CHECK(set_up());
  // A bundle is assigned without offsets, and so without a wait for the former owner's open transaction.
  if (!placement_)
    cluster_.core()->loop().post([group = group_.shared(), of = context_.options.of] {
      of->is_source() || of->is_staged ? group->subscribe_bundles({{of->state_topic()}})
                                       : group->subscribe(of->topics);
    });
  joined_ = true;
  auto standing_by = stand_by();
  for (auto watching = watch();;) {
    if (const auto why = group_->failure()) fail(*why);
    poll_tasks();
    if (!stop_by_ && watching.poll()) {
      const auto verdict = watching.take();
      verdict ? stop() : fail(verdict.error());
    }
    if (stop_by_ && tasks_.empty()) break;
    follow_group();
    if (inputs_ && !stop_by_) inputs_->poll();
    if (placement_ && !stop_by_) run_placed_tasks();
    if (!stop_by_) standing_by.poll();
    if (const auto trouble = cluster_.take_trouble()) context_.options.log("waiting: " + *trouble);
    PESSOA_AWAIT_CHECK(cluster_.yield());
  }
  if (reports_) PESSOA_AWAIT_CHECK(reports_->finish(failure_));
  // If this fails, the session's end frees the tasks.
  PESSOA_AWAIT([[maybe_unused]] const auto left,
               cluster_.call<bool>([group = group_.shared()](client::engine&) { return group->leave({}); }));
  co_return result<void>{};
}

routine<void> worker::set_up() {
  for (;;) {
    PESSOA_AWAIT(const auto stored, register_connector(context_));
    if (!stored
        && (stored.error().code == ec::invalid_config || stored.error().code == ec::unsupported_version))
      co_return stored.error();
    std::optional<error> failure;
    if (stored) {
      state_at_start_ = *stored;
      sink_->marks = stored->positions;
      sink_->checked_topics = stored->checked_topics(context_.of());
      PESSOA_AWAIT(auto ends, find_input_ends(context_));
      if (ends) sink_->ends = std::move(*ends);
      if (!ends) failure = ends.error();
    } else {
      failure = stored.error();
    }
    if (!failure) break;
    const auto pause = setup_.failed(*failure);
    if (setup_.blockage() && context_.options.ends_when_caught_up) co_return *failure;
    // A source may create the topic at any moment.
    const bool awaits_topic = failure->code == ec::unknown_topic;
    PESSOA_AWAIT_CHECK(cluster_.sleep(awaits_topic ? std::min(pause, topic_pause_max) : pause));
  }
  setup_.succeeded();
  co_return result<void>{};
}

// -- a view's cache ---

// Before the worker leaves any trace, and before it replaces another statement. Without results, it replaces no running one.
routine<void> worker::catch_up() {
  for (;;) {
    PESSOA_AWAIT(const auto is_current, context_.call<bool>(context_.of().stand_by));
    if (is_current && *is_current) co_return result<void>{};
    if (is_held(is_current)) {
      auto asking = cluster_.call<client::group_description>(
          [name = cluster_.config().group](client::engine& core) { return describe_group(core, name); });
      PESSOA_AWAIT(const auto group, std::move(asking));
      if (group ? group->members.empty() : group.error().code == ec::not_found) co_return result<void>{};
      setup_.failed(is_current.error());
      PESSOA_AWAIT_CHECK(cluster_.sleep(status_pause));
      continue;
    }
    if (!is_current && is_permanent(is_current.error())) co_return is_current.error();
    PESSOA_AWAIT_CHECK(cluster_.sleep(is_current ? standby_pause : setup_.failed(is_current.error())));
  }
}

routine<void> worker::stand_by() {
  for (attempts standby{context_, "the standby"}; context_.of().stand_by;) {
    while (!tasks_.empty())
      PESSOA_AWAIT_CHECK(cluster_.yield());
    PESSOA_AWAIT(const auto is_current, context_.call<bool>(context_.of().stand_by));
    duration pause = standby_pause;
    if (is_current ? *is_current : is_held(is_current)) {
      standby.succeeded();
      pause = context_.options.commit_interval;
    } else if (!is_current) {
      pause = standby.failed(is_current.error());
    }
    PESSOA_AWAIT_CHECK(cluster_.sleep(pause));
  }
  co_return result<void>{};
}

// -- the group ---

void worker::follow_group() {
  std::ranges::move(group_->take_changes(), std::back_inserter(changes_));
  if (std::ranges::any_of(changes_, &client::group_change::lost)) std::erase_if(tasks_, is_closing);
  for (; !changes_.empty() && !stop_by_; changes_.pop_front()) {
    const auto& change = changes_.front();
    auto given_up = change.given_up;
    if (context_.of().is_staged && !given_up.empty()) {
      inputs_.reset();
      for (const auto& [at, each] : tasks_)
        given_up.push_back(at);
    }
    if (placement_) {
      placement_->give_up(given_up);
      given_up = find_misplaced_tasks();
    }
    for (const auto& at : given_up) {
      if (change.lost) tasks_.erase(at);
      if (const auto found = tasks_.find(at); found != tasks_.end() && !found->second->closing()) {
        found->second->close();
        cluster_.step_within(duration::zero());
      }
    }
    if (std::ranges::any_of(tasks_, is_closing)) return;
    cluster_.step_within(duration::zero());
    if (!change.given_up.empty()) group_->confirm(change, {});
    if (placement_) placement_->take_up(change.taken_up);
    for (const auto& position : change.taken_up) {
      const auto& at = position.at;
      if (placement_ || tasks_.contains(at)) continue;
      if (context_.of().is_staged)
        inputs_.emplace(follow_inputs());
      else if (!context_.of().is_source())
        tasks_[at] = std::make_unique<sink_runner>(context_, sink_, at);
      else if (at.partition < context_.of().tasks)
        tasks_[at] = std::make_unique<source_runner>(context_, at.partition);
    }
    std::erase_if(published_, [](const auto& entry) { return entry.first != setup_task; });
    if (!inputs_) log_task_count(placement_ ? placement_->tasks().size() : tasks_.size());
  }
}

void worker::log_task_count(size_t count) const {
  context_.options.log(count == 0 ? "this worker stands by"
                                  : joined("this worker has ", count, count == 1 ? " task" : " tasks"));
}

std::vector<client::topic_partition> worker::find_misplaced_tasks() const {
  std::vector<client::topic_partition> out;
  for (const auto& [at, each] : tasks_)
    if (const auto wanted = placement_->tasks().find(at);
        wanted == placement_->tasks().end()
        || wanted->second != dynamic_cast<const sink_runner&>(*each).steps())
      out.push_back(at);
  return out;
}

// New tasks wait for the former ones, whose open step may have locks that they need.
void worker::run_placed_tasks() {
  placement_->poll();
  for (const auto& at : find_misplaced_tasks())
    if (const auto& misplaced = tasks_.at(at); !misplaced->closing()) {
      misplaced->close();
      cluster_.step_within(duration::zero());
    }
  if (tasks_.size() == placement_->tasks().size() || std::ranges::any_of(tasks_, is_closing)) return;
  for (const auto& [at, steps] : placement_->tasks())
    if (!tasks_.contains(at)) tasks_[at] = std::make_unique<sink_runner>(context_, sink_, at, steps);
  cluster_.step_within(duration::zero());
}

// The group assigns only the state topic of a staged sink, so its owner looks for topics and partitions itself.
routine<void> worker::follow_inputs() {
  for (;;) {
    PESSOA_AWAIT(const auto wanted, find_input_partitions());
    if (wanted) run_staged_tasks(*wanted);
    if (!wanted) context_.cluster.note_trouble(wanted.error().message);
    PESSOA_AWAIT_CHECK(cluster_.sleep(input_check_pause));
  }
}

routine<std::set<client::topic_partition>> worker::find_input_partitions() {
  std::set<client::topic_partition> out;
  for (const auto& [at, end] : sink_->ends)
    out.insert(at);
  if (context_.options.ends_when_caught_up) co_return out;
  PESSOA_AWAIT_TRY(const auto names, find_input_names(context_));
  for (const auto& name : names) {
    if (is_topic_pattern(name)) continue;
    PESSOA_AWAIT(const auto found, find_topic(cluster_, name));
    if (!found && found.error().code == ec::unknown_topic) continue;
    // The task of a topic that cannot be described says why.
    for (size_t index = 0; index < (found ? found->info.partitions.size() : 1); ++index)
      out.insert({name, static_cast<int32_t>(index)});
    for (const auto& [at, each] : tasks_)
      if (!found && at.topic == name) out.insert(at);
  }
  co_return out;
}

void worker::run_staged_tasks(const std::set<client::topic_partition>& wanted) {
  std::map<std::string, std::shared_ptr<topic_staging>> stagings;
  for (const auto& [at, each] : tasks_) {
    stagings[at.topic] = dynamic_cast<const sink_runner&>(*each).staging();
    if (!wanted.contains(at)) each->close();
  }
  const auto count_before = tasks_.size();
  for (const auto& at : wanted) {
    if (tasks_.contains(at)) continue;
    auto& staging = stagings[at.topic];
    if (!staging) staging = std::make_shared<topic_staging>(context_, sink_->destination, at.topic);
    tasks_[at] = std::make_unique<sink_runner>(context_, sink_, at, staging);
  }
  if (tasks_.size() > count_before) log_task_count(tasks_.size());
  cluster_.step_within(duration::zero());
}

void worker::poll_tasks() {
  if (std::erase_if(tasks_, [](const auto& entry) { return entry.second->poll(); }) > 0)
    cluster_.step_within(duration::zero());
}

// -- ending by itself ---

// Ends when the worker should. The settings are compared again, because workers that start together all find the group empty.
routine<void> worker::watch() {
  while (!group_->joined())
    PESSOA_AWAIT_CHECK(cluster_.yield());
  if (context_.of().is_view()) {
    PESSOA_AWAIT_CHECK(await_replacement(context_, state_at_start_));
    context_.options.log("another statement has replaced this one, so this worker ends");
    co_return result<void>{};
  }
  PESSOA_AWAIT(const auto stored, read_state(context_));
  if (stored) PESSOA_CO_CHECK(check_same_settings(*stored, context_.of()));
  while (!context_.options.ends_when_caught_up)
    PESSOA_AWAIT_CHECK(cluster_.yield());
  for (const auto& [at, end] : sink_->ends)
    passes_.push_back({.at = at, .range = {0, end}});
  for (auto transactions = client::watch_open_transactions(cluster_, sink_->ends);;) {
    transactions.poll();
    for (const auto& [at, each] : tasks_)
      if (const auto why = each->progress().blockage()) {
        published_.clear(); // the worker would not wait for a write that is under way
        PESSOA_AWAIT([[maybe_unused]] const auto told, publish());
        co_return *why;
      }
    PESSOA_AWAIT(const auto done, all_caught_up());
    if (done && *done) {
      PESSOA_AWAIT(const auto has_moved, move_outdated_ends());
      if (!has_moved
          && (has_moved.error().reason == error_reason::overtaken_by_compaction
              || client::is_permanent(has_moved.error())))
        co_return has_moved.error();
      if (has_moved && !*has_moved) {
        PESSOA_AWAIT([[maybe_unused]] const auto told, publish());
        co_return result<void>{};
      }
    }
    PESSOA_AWAIT_CHECK(cluster_.sleep(end_check_pause));
  }
}

// Compaction may have replaced unread records by some beyond the ends. Requires: the sink has reached them.
routine<bool> worker::move_outdated_ends() {
  std::vector<client::table_pass> next;
  for (const auto& done : passes_) {
    auto asking = cluster_.call<std::optional<client::table_pass>>(
        [done](client::engine& core) { return client::next_pass(core, done); });
    PESSOA_AWAIT_TRY(const auto further, std::move(asking));
    if (further) next.push_back(*further);
  }
  passes_ = std::move(next);
  for (const auto& each : passes_)
    sink_->ends[each.at] = each.range.end;
  co_return !passes_.empty();
}

// The group's offsets stay when the destination is emptied, until the owner notices that.
routine<bool> worker::has_owner_committed() {
  std::map<std::string, std::map<int32_t, int64_t>> ends;
  for (const auto& [at, end] : sink_->ends)
    ends[at.topic][at.partition] = end;
  const std::function<result<bool>()> ask = [to = sink_->destination, ends] {
    return without_exceptions([&]() -> result<bool> {
      for (const auto& [topic, offsets] : ends)
        if (auto stored = dynamic_cast<staged_sink&>(*to).has_committed(topic, offsets); !stored || !*stored)
          return stored;
      return true;
    });
  };
  PESSOA_AWAIT(const auto answer, context_.call<bool>(ask));
  if (!answer || !*answer) PESSOA_AWAIT_CHECK(cluster_.sleep(input_check_pause));
  co_return answer;
}

// The tasks of other workers count too: their owner may have been killed.
routine<bool> worker::all_caught_up() {
  const auto& of = context_.of();
  if (!of.is_source()) {
    // Before the offsets are read, because a task that opens can set its offset back.
    const auto is_running = [](const auto& entry) {
      const auto& staging = dynamic_cast<const sink_runner&>(*entry.second).staging();
      const auto& state = entry.second->progress().status.state;
      return (state == "running" || state == "waiting") && (!staging || staging->has_caught_up());
    };
    if (!std::ranges::all_of(tasks_, is_running)) co_return false;
    const auto task_count = tasks_.size();
    std::vector<client::topic_partition> inputs;
    for (const auto& [at, end] : sink_->ends)
      inputs.push_back(at);
    PESSOA_AWAIT_TRY(const auto offsets, cluster_.call<std::vector<client::group_position>>(
                                             [group = cluster_.config().group, inputs](client::engine& core) {
                                               return stable_offsets(core, group, inputs);
                                             }));
    const auto is_done = [this](const auto& stored) { return stored.offset >= sink_->ends.at(stored.at); };
    if (static_cast<size_t>(std::ranges::count_if(offsets, is_done)) != inputs.size()) co_return false;
    if (of.is_staged && task_count == 0) {
      PESSOA_AWAIT_TRY(const bool is_stored, has_owner_committed());
      if (!is_stored) co_return false;
    }
    co_return (tasks_.size() == task_count) && std::ranges::all_of(tasks_, is_running);
  }
  std::set<std::string> done;
  for (const auto& [at, each] : tasks_) {
    if (!each->progress().status.caught_up) co_return false;
    done.insert(each->name());
  }
  if (done.size() < static_cast<size_t>(of.tasks)) {
    PESSOA_AWAIT_TRY(const auto stored, read_state(context_));
    for (const auto& [name, reported] : stored.tasks)
      if (reported.status.caught_up && reported.offset > state_at_start_.last_offset) done.insert(name);
    if (done.size() < static_cast<size_t>(of.tasks)) PESSOA_AWAIT_CHECK(cluster_.sleep(status_pause));
  }
  co_return done.size() == static_cast<size_t>(of.tasks);
}

// -- status ---

void worker::report() {
  if (!reports_) {
    publishing_.poll();
    return;
  }
  const auto& progress = tasks_.empty() ? setup_ : tasks_.begin()->second->progress();
  if (const auto verdict = reports_->poll(progress, !tasks_.empty()); !verdict && !stop_by_)
    fail(verdict.error());
}

routine<void> worker::keep_publishing() {
  for (;;) {
    PESSOA_AWAIT([[maybe_unused]] const auto told, publish());
    PESSOA_AWAIT_CHECK(cluster_.sleep(status_pause));
  }
}

// A status is written when its state or error changes. Those of sources also carry gauges, and are repeated.
routine<void> worker::publish() {
  if (context_.state_topic.info.name.empty()) co_return result<void>{};
  std::vector<client::record> records;
  const auto add = [&](const std::string& name, const task_status& status, bool repeats) {
    const auto before = published_.find(name);
    if (status.state == "starting") return;
    if (before != published_.end()) {
      const auto& [last, at] = before->second;
      const bool finishes = context_.options.ends_when_caught_up && last.caught_up != status.caught_up;
      if (last.state == status.state && last.error_ms == status.error_ms && !finishes
          && last.gauges.contains(behind_gauge) == status.gauges.contains(behind_gauge)
          && !(repeats && cluster_.now() >= at + source_status_interval))
        return;
    }
    published_[name] = {status, cluster_.now()};
    records.push_back(status_record(name, status));
  };
  add(setup_task, setup_.status, false);
  for (const auto& [at, each] : tasks_)
    add(each->name(), status_of(*each), context_.of().is_source());
  PESSOA_AWAIT(const auto written, context_.writer.write(context_.state_topic.info.name, std::move(records)));
  if (!written) published_.clear();
  co_return written;
}

metrics worker::current_metrics() const {
  auto out = context_.totals;
  out.tasks = tasks_.size();
  const auto add = [&out](const task_status& status) {
    out.blocked_tasks += status.state == "blocked" ? 1 : 0;
    out.retrying_tasks += status.state == "retrying" ? 1 : 0;
    for (const auto& [name, value] : status.gauges)
      out.gauges[name] += value;
  };
  add(setup_.status);
  for (const auto& [at, each] : tasks_)
    add(status_of(*each));
  return out;
}

} // namespace pessoa::connect

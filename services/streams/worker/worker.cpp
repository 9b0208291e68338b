#include "services/streams/worker/worker.hpp"

#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/core/statement_tag.hpp"
#include "services/streams/worker/output_sharing.hpp"
#include "services/streams/worker/table_topics.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

using namespace std::chrono_literals;

constexpr duration stop_time_max = 10s, sweep_interval = 10min, input_check_interval = 1s;

client::client_config config_for_tasks(const worker_options& options) {
  auto config = options.client;
  config.group = options.of->application();
  config.read_committed = true;
  config.reset = client::offset_reset::none;
  config.fetch_ahead_bytes_max = options.given.memory_bytes / 32;
  // An answer is copied once, and the allocator is slow to reuse large pieces.
  config.partition_fetch_bytes_max = std::min<size_t>(config.partition_fetch_bytes_max, 128 << 10);
  config.transactional_id.clear();
  config.acks = client::ack_level::all;
  config.idempotent = true;
  // A commit's records are all there at once, and a flush follows.
  config.linger = 5ms;
  config.batch_bytes = 256 << 10;
  // A row's change has its old and its new contribution, and a key.
  config.request_bytes_max = std::max(config.request_bytes_max, 2 * state_bytes_max + 4 * key_bytes_max);
  config.buffer_bytes = config.request_bytes_max + (64 << 10);
  return config;
}

reported_statement statement_of(const plan& of, const settings& options) {
  const auto checksum = of.graph.tags.find(statement_tag);
  auto out =
      reported_statement::of(options.statement, checksum == of.graph.tags.end() ? "" : checksum->second);
  for (const auto& each : of.stages)
    for (const auto& input : each.inputs)
      out.inputs.insert(input.topic);
  return out;
}

} // namespace

result<std::unique_ptr<worker>> worker::create(const std::shared_ptr<client::engine>& core,
                                               persistence::storage_env& disk, worker_options options) {
  PESSOA_TRY(auto directory, state_directory::open(disk, options.given.state_dir, options.of->application()));
  return std::unique_ptr<worker>{new worker{core, std::move(directory), std::move(options)}};
}

worker::worker(const std::shared_ptr<client::engine>& core, state_directory directory, worker_options options)
    : cluster_(core, config_for_tasks(options)), directory_(std::move(directory)),
      group_(core, std::make_shared<client::group_engine>(core, cluster_.config(), cluster_.waker())),
      reporter_(cluster_, *group_.shared(), options.of->application(),
                statement_of(*options.of, options.given), options.given),
      context_{options.of, std::move(options.given), options.idle_after,  options.steps_per_turn, cluster_,
               directory_, *group_.shared(),         reporter_.findings()},
      swept_at_(core->now()), life_(live()) {}

std::optional<result<void>> worker::step() {
  cluster_.begin_step();
  group_->polled();
  if (cluster_.closed()) fail({ec::shutting_down, "the cluster's connection was closed"});
  const bool gives_up = stop_by_ && (!joined_ || cluster_.closed() || cluster_.now() >= *stop_by_);
  if (!gives_up && !life_.poll()) {
    reporter_.poll();
    return std::nullopt;
  }
  if (gives_up && !tasks_.empty())
    context_.options.log(
        "stopped before the last commit was answered: the next owner goes on from the one before");
  if (failure_) return *failure_;
  return gives_up ? result<void>{} : life_.take();
}

void worker::stop() {
  if (!stop_by_) stop_by_ = cluster_.now() + stop_time_max;
  reporter_.note_end(failure_);
  for (auto& [id, running] : tasks_)
    running.close();
}

void worker::fail(const error& why) {
  // The change may be the cause. Otherwise the next run fails in the same way.
  if (!failure_ && !context_.descriptions.has_changed()) failure_ = why;
  stop();
}

routine<void> worker::live() {
  for (;;) {
    PESSOA_AWAIT(auto layout, set_up_topics(cluster_, *context_.of, context_.options));
    if (layout) {
      context_.layout = std::move(*layout);
      break;
    }
    // A node that is behind may not know the id of a topic that was just created.
    if (is_permanent(layout.error()) && layout.error().code != ec::unknown_topic_id) co_return layout.error();
    context_.log_sparingly("setup", "the topics are not ready, trying again: " + to_string(layout.error()));
    PESSOA_AWAIT_CHECK(cluster_.sleep(500ms));
  }
  if (context_.descriptions.has_sources()) {
    PESSOA_AWAIT_CHECK(context_.descriptions.publish_outputs(context_.options));
    if (context_.descriptions.has_changed()) co_return result<void>{};
  }
  std::vector<std::vector<std::string>> bundles;
  for (const auto& each : context_.of->stages) {
    bundles.emplace_back();
    for (const auto& input : each.inputs)
      bundles.back().push_back(input.topic);
  }
  cluster_.core()->loop().post([group = group_.shared(), bundles] { group->subscribe_bundles(bundles); });
  joined_ = true;
  if (context_.of->find(std::string{reports_name}) == nullptr)
    reporter_.start(context_.layout.topology_topic);
  else
    context_.options.log(
        joined("warning: this worker leaves no reports, because an operator is named ", reports_name));

  auto watch = watch_unassigned_inputs();
  auto sharing = share_outputs_after_upgrade(cluster_, context_.layout.outputs_before_upgrade,
                                             context_.of->application());
  std::optional<routine<void>> output_watch, source_watch, statement_check;
  if (context_.descriptions.has_sources()) source_watch.emplace(context_.descriptions.await_change());
  if (const auto& outputs = context_.layout.table_outputs; !outputs.empty())
    output_watch.emplace(watch_table_outputs(cluster_, outputs));
  bool awaits_check = false; // before its first records
  for (;;) {
    if (const auto why = group_->failure()) fail(*why);
    if (!stop_by_ && watch.poll()) fail(watch.take().error());
    if (!stop_by_ && output_watch && output_watch->poll()) fail(output_watch->take().error());
    if (!stop_by_ && source_watch && source_watch->poll()) stop();
    if (!stop_by_) sharing.poll();
    if (!awaits_check || stop_by_) poll_tasks();
    if (stop_by_ && tasks_.empty()) break;
    const auto held_before = held_.size();
    follow_group();
    if (held_.size() != held_before) {
      statement_check.emplace(check_recorded_statement(cluster_, *context_.of, context_.layout));
      awaits_check = awaits_check || held_before == 0;
    }
    if (statement_check && statement_check->poll()) {
      const auto current = statement_check->take();
      if (!current && current.error().code == ec::invalid_config) fail(current.error());
      statement_check.reset();
      awaits_check = false;
      cluster_.step_within(duration::zero());
    }
    if (const auto trouble = cluster_.take_trouble()) context_.options.log("waiting: " + *trouble);
    remove_unused_state();
    PESSOA_AWAIT_CHECK(cluster_.yield());
  }
  PESSOA_AWAIT_CHECK(reporter_.finish());
  // If this fails, the session's end frees the tasks.
  PESSOA_AWAIT([[maybe_unused]] const auto left,
               cluster_.call<bool>([group = group_.shared()](client::engine&) { return group->leave({}); }));
  co_return result<void>{};
}

// -- the group ---

bool worker::holds(const task_id& id) const {
  return std::ranges::all_of(context_.of->stages[id.first].inputs, [&](const auto& input) {
    return held_.contains({input.topic, id.second});
  });
}

void worker::follow_group() {
  std::ranges::move(group_->take_changes(), std::back_inserter(changes_));
  // After the member's session has ended, a closing task's commit can only be refused.
  if (std::ranges::any_of(changes_, &client::group_change::lost))
    std::erase_if(tasks_, [](const auto& entry) { return entry.second.closing(); });
  for (; !changes_.empty() && !stop_by_; changes_.pop_front()) {
    const auto& change = changes_.front();
    for (const auto& at : change.given_up)
      held_.erase(at);
    if (change.lost) std::erase_if(tasks_, [this](const auto& entry) { return !holds(entry.first); });
    for (auto& [id, running] : tasks_)
      if (!holds(id) && !running.closing()) {
        running.close();
        cluster_.step_within(duration::zero());
      }
    if (std::ranges::any_of(tasks_, [](const auto& entry) { return entry.second.closing(); })) return;
    cluster_.step_within(duration::zero());
    if (!change.given_up.empty()) group_->confirm(change, {});
    if (const auto taken = take_up(change.taken_up); !taken) fail(taken.error());
    count_tasks();
    if (!change.given_up.empty() || !change.taken_up.empty())
      context_.options.log(
          joined("this worker has ", tasks_.size(), tasks_.size() == 1 ? " task" : " tasks"));
  }
}

result<void> worker::take_up(const std::vector<client::group_position>& partitions) {
  for (const auto& position : partitions)
    held_.insert(position.at);
  const auto& stages = context_.of->stages;
  for (const auto& position : partitions)
    for (size_t i = 0; i < stages.size(); ++i) {
      const auto& [topic, partition] = position.at;
      const auto& inputs = stages[i].inputs;
      if (std::ranges::find(inputs, topic, &stage_input::topic) == inputs.end()) continue;
      auto& count = context_.layout.task_counts[i];
      if (partition >= count && !stages[i].has_rows
          && (inputs.size() > 1 || !stages[i].stores.empty() || inputs.front().written_by))
        return application_error(ec::invalid_config,
                                 joined("topic ", topic, " has got the new partition ", partition,
                                        ", so its keys no longer meet their state"),
                                 error_reason::input_gained_partitions, context_.of->application());
      count = std::max(count, partition + 1);
      if (holds({i, partition})) tasks_.try_emplace({i, partition}, context_, i, partition);
    }
  return {};
}

// The group may revoke a deleted topic's partitions before a task has noticed the deletion. Ends only with an error.
routine<void> worker::watch_unassigned_inputs() {
  for (;;) {
    PESSOA_AWAIT_CHECK(cluster_.sleep(input_check_interval));
    for (const auto& each : context_.of->stages)
      for (const auto& input : each.inputs) {
        if (std::ranges::find(held_, input.topic, &client::topic_partition::topic) != held_.end()) continue;
        PESSOA_AWAIT_TRY(const bool deleted, was_deleted(cluster_, context_.layout, input.topic));
        if (deleted)
          co_return with_remedy(
              ec::unknown_topic_id, "topic " + input.topic + " was deleted while the application ran",
              "start over with: " + command_for("streams reset", context_.of->application(), "--yes"));
      }
  }
}

// -- the tasks ---

void worker::poll_tasks() {
  for (auto at = tasks_.begin(); at != tasks_.end();) {
    const auto ended = at->second.poll();
    at = ended ? tasks_.erase(at) : std::next(at);
    if (!ended) continue;
    if (!*ended) fail(ended->error());
    cluster_.step_within(duration::zero());
  }
}

void worker::count_tasks() {
  context_.tasks = tasks_.size();
  context_.stores = 0;
  for (const auto& [id, running] : tasks_)
    context_.stores += context_.of->stages[id.first].stores.size();
}

void worker::remove_unused_state() {
  if (cluster_.now() < swept_at_ + sweep_interval) return;
  swept_at_ = cluster_.now();
  std::set<std::string> in_use;
  for (const auto& [id, running] : tasks_)
    for (const auto& store : context_.of->stages[id.first].stores)
      in_use.insert(state_directory::table_name(store.name, id.second));
  if (const auto removed = directory_.remove_unused(in_use); !removed)
    context_.options.log(removed.error().message);
}

metrics worker::current_metrics() const {
  auto out = context_.totals;
  out.tasks = tasks_.size();
  for (const auto& [id, each] : tasks_) {
    out.running_tasks += each.running() ? 1 : 0;
    out.lag += each.running() ? each.lag() : 0;
    out.missing_rows += each.running() ? each.tables().missing_rows : 0;
  }
  return out;
}

} // namespace pessoa::streams

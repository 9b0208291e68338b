#include "actors/queue/dispatcher.hpp"

#include "actors/archive/node_bucket.hpp"
#include "actors/queue/node_queues.hpp"
#include "actors/queue/queue_calls.hpp"
#include "actors/route_handles.hpp"
#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"
#include "schema/batch/marker.hpp"
#include "schema/records/queue_defaults.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

using protocol::task_value;

constexpr duration dispatcher_look_interval = std::chrono::seconds{1};
constexpr duration coordinator_call_timeout = std::chrono::seconds{3};
constexpr duration letters_call_timeout = std::chrono::seconds{12}; // longer than the leader's own
constexpr duration queue_read_wait = std::chrono::seconds{10};

} // namespace

dispatcher_actor::behavior_type dispatcher(dispatcher_actor::stateful_pointer<dispatcher_state> self,
                                           environment* env, std::string queue) {
  supervise(self, env, "dispatcher");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_down(down); });
  self->state.start(env, std::move(queue));
  return {
      [self](const ptr<worker_command>& m) { self->state.handle(m); },
      [self](routes_atom) { self->state.on_routes(); },
      [self](retire_atom) { self->state.retire(); },
      [self](const ptr<task_finished>& m) { self->state.on_task_finished(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

void dispatcher_state::start(environment* env, std::string queue) {
  env_ = env;
  queue_ = std::move(queue);
  if (env_->bucket != nullptr) reader_ = env_->bucket->blocks().new_reader();
  rules_.emplace(queue_, env_->self, cluster_, env_->queues->memory, env_->time->now());
  next_look_ = env_->time->now() + dispatcher_look_interval;
}

// -- messages ---

void dispatcher_state::handle(const ptr<worker_command>& command) {
  begin_step();
  if (members_.insert(command->member.id()).second) self->monitor(command->member);
  open_.emplace(next_id_, std::move(command->reply));
  rules_->handle(next_id_++, command->what, command->member.id());
  finish_step();
}

void dispatcher_state::on_task_finished(const task_finished& finished) {
  begin_step();
  calls_.erase(finished.task);
  rules_->on_outcome(finished.task, finished.partition, finished.outcome);
  finish_step();
}

void dispatcher_state::on_down(const caf::down_msg& down) {
  begin_step();
  if (members_.erase(down.source.id()) > 0) {
    rules_->lose_connection(down.source.id());
  } else if (const auto ended = partitions_by_leader_.extract(down.source.id())) {
    leaders_.erase(ended.mapped());
    rules_->lose_leader(ended.mapped());
  }
  finish_step();
}

// The coordinator may have moved, or the link to it has broken: its answers would be awaited in vain.
void dispatcher_state::on_routes() {
  std::erase_if(calls_, [](const auto& entry) { return entry.second.is_for_coordinator; });
}

void dispatcher_state::tick() {
  timer_.fired();
  begin_step();
  const auto now = env_->time->now();
  const bool looks = now >= next_look_;
  if (looks) {
    next_look_ = now + dispatcher_look_interval;
    std::erase_if(calls_, [now](const auto& entry) { return entry.second.deadline <= now; });
    publish_trouble();
  }
  finish_step();
  if (looks && rules_->is_finished()) retire();
}

void dispatcher_state::retire() {
  env_->queues->set_trouble(queue_, {});
  open_.clear();
  self->quit();
}

// -- steps ---

void dispatcher_state::begin_step() {
  cluster_.look(*env_);
  rules_->set_time(env_->time->now(), env_->time->wall());
}

void dispatcher_state::finish_step() {
  auto effects = rules_->take_effects();
  for (const auto& partition : effects.watch)
    watch_leader(partition);
  for (auto& task : effects.tasks)
    std::visit([&](auto& what) { run(task, what); }, task.what);
  count_events();
  for (auto& [id, answer] : effects.answers)
    open_.extract(id).mapped()->answer(std::move(answer));
  cluster_.look_away();
  timer_.schedule(self, std::min(rules_->next_deadline(), next_look_), *env_->time);
}

void dispatcher_state::watch_leader(const partition_key& partition) {
  const auto& leader = cluster_.routes().find_partition(partition)->local->actor;
  auto& known = leaders_[partition];
  if (known == leader) return;
  if (known != nullptr) partitions_by_leader_.erase(known.id());
  known = leader;
  partitions_by_leader_.emplace(leader.id(), partition);
  self->monitor(leader);
}

void dispatcher_state::count_events() {
  const auto events = rules_->take_events();
  auto& counters = *env_->counters;
  counters.queue_delivered += events.delivered;
  counters.queue_accepted += events.accepted;
  counters.queue_released += events.released;
  counters.queue_returned += events.returned;
  counters.queue_lost += events.lost;
  counters.queue_dead += events.dead;
  counters.queue_expired += events.expired;
  counters.queue_deferred += events.deferred;
  counters.queue_discarded += events.discarded;
}

// Only what two looks in a row have found, so that a failover is not reported.
void dispatcher_state::publish_trouble() {
  const auto trouble = rules_->trouble();
  const auto lasting = std::exchange(seen_trouble_, trouble).empty() ? std::string{} : trouble;
  if (published_trouble_.empty() && !lasting.empty())
    env_->log->warn("queue", "queue " + pessoa::quoted(queue_) + ": " + lasting);
  if (std::exchange(published_trouble_, lasting) != lasting) env_->queues->set_trouble(queue_, lasting);
}

// -- tasks ---

template <class T, class Convert>
responder_ptr<T> dispatcher_state::reply_to(const protocol::queue_task& task, Convert convert) {
  auto send = [me = dispatcher_actor{self}, id = task.id, partition = task.partition,
               convert](result<T> outcome) {
    auto value = outcome ? protocol::task_outcome{task_value{convert(std::move(*outcome))}} : outcome.error();
    caf::anon_send(me, std::make_shared<task_finished>(task_finished{id, partition, std::move(value)}));
  };
  return make_responder<T>(std::move(send), {ec::unknown_result, "no answer came from the leader"});
}

template <class Message>
void dispatcher_state::send_to_leader(const protocol::queue_task& task, ptr<Message> message) {
  if (const auto leader = leaders_.find(*task.partition); leader != leaders_.end())
    caf::anon_send(leader->second, std::move(message));
}

void dispatcher_state::run(const protocol::queue_task& task, protocol::call_node& call) {
  const bool is_for_coordinator = !std::holds_alternative<peer::append_letters>(call.what);
  const auto reply = reply_to<peer::queue_answer>(task, [](peer::queue_answer answer) { return answer; });
  const auto timeout = is_for_coordinator ? coordinator_call_timeout : letters_call_timeout;
  calls_.emplace(task.id, open_call{reply, env_->time->now() + timeout, is_for_coordinator});
  send_queue_call(*env_, {queue_, std::move(call.what)}, reply);
}

void dispatcher_state::run(const protocol::queue_task& task, const protocol::find_position& wanted) {
  using place = protocol::find_position::place;
  if (wanted.at == place::epoch_end) {
    auto reply =
        reply_to<protocol::epoch_end>(task, [](const protocol::epoch_end& found) { return found.end; });
    return send_to_leader(
        task, std::make_shared<epoch_query>(epoch_query{wanted.epoch, std::nullopt, std::move(reply)}));
  }
  auto query = std::make_shared<offset_query>();
  query->at = wanted.at == place::start ? offset_query::place::start
              : wanted.at == place::end ? offset_query::place::end
                                        : offset_query::place::time;
  query->time = wanted.time;
  query->reply = reply_to<offset_answer>(task, [](const offset_answer& found) { return found.at; });
  send_to_leader(task, std::move(query));
}

void dispatcher_state::run(const protocol::queue_task& task, const protocol::read_from_log& read) {
  auto command = std::make_shared<fetch_command>();
  command->from = read.from;
  command->bytes_max = read.bytes_max;
  command->committed = read.committed;
  command->reader = reader_;
  command->deadline = env_->time->now() + (read.waits ? queue_read_wait : duration{0});
  command->reserve = [memory = read.memory](size_t bytes) {
    return memory->is_full() ? nullptr : memory->charge(bytes);
  };
  command->reply = reply_to<fetched>(task, [](fetched found) {
    return protocol::batches_read{without_aborted(std::move(found.batches), found.aborted),
                                  std::move(found.charge)};
  });
  send_to_leader(task, std::move(command));
}

template <class Answer>
void dispatcher_state::ask_index(const protocol::queue_task& task, index_request what) {
  auto reply =
      reply_to<index_answer>(task, [](index_answer found) { return std::get<Answer>(std::move(found)); });
  send_to_leader(task, std::make_shared<index_query>(index_query{
                           std::move(what), env_->time->now() + coordinator_call_timeout, std::move(reply)}));
}

void dispatcher_state::run(const protocol::queue_task& task, const list_due_jobs& wanted) {
  ask_index<due_jobs>(task, wanted);
}

void dispatcher_state::run(const protocol::queue_task& task, const count_jobs& wanted) {
  ask_index<job_counts_by_time>(task, wanted);
}

// One id of a whole block is used: a partition keeps its producer for as long as it keeps its dead-letter topic.
void dispatcher_state::run(const protocol::queue_task& task, const protocol::allocate_producer& /*wanted*/) {
  auto reply = reply_to<controller_outcome>(
      task, [](const controller_outcome& block) { return block.first_producer; });
  if (env_->ask_controller)
    env_->ask_controller(std::make_shared<controller_command>(
        controller_command{allocate_producer_ids_request{env_->self}, std::move(reply)}));
}

void dispatcher_state::run(const protocol::queue_task& task, const protocol::create_letter_topic& wanted) {
  auto reply =
      reply_to<controller_outcome>(task, [](const controller_outcome& /*made*/) { return std::monostate{}; });
  create_topic_request request{
      .name = wanted.name, .partitions = 1, .config = letter_topic_config(), .committed_only = true};
  if (env_->ask_controller)
    env_->ask_controller(
        std::make_shared<controller_command>(controller_command{std::move(request), std::move(reply)}));
}

} // namespace pessoa::actors

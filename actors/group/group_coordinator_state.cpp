#include "actors/group/group_coordinator_state.hpp"

#include "actors/archive/node_bucket.hpp"
#include "actors/queue/queue_calls.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

namespace {

constexpr size_t open_requests_max = 100'000;

const error loading{ec::overloaded, "the coordinator of this group is reading what was committed"};

} // namespace

// -- topics ---

std::optional<protocol::group_topics::topic> routed_topics::find(const std::string& name) const {
  auto* found = routes_->find(name);
  if (found == nullptr) return std::nullopt;
  return topic{found->id, static_cast<int32_t>(found->partitions.size())};
}
std::string routed_topics::name_of(const topic_id& id) const {
  auto* found = routes_->find(id);
  return found == nullptr ? std::string{} : found->name;
}
std::vector<std::string> routed_topics::names() const {
  std::vector<std::string> out;
  for (auto& [name, id] : routes_->by_name)
    out.push_back(name);
  return out;
}
std::set<std::string> routed_topics::racks_of(const partition_key& partition) const {
  auto* topic = routes_->find(partition.topic);
  return topic == nullptr ? std::set<std::string>{} : routes_->racks_of(*topic, partition.index);
}
leader_epoch routed_topics::epoch_of(const partition_key& partition) const {
  const auto* route = routes_->find_partition(partition);
  return route == nullptr ? no_epoch : route->epoch;
}
bool routed_topics::is_compacted(const std::string& name) const {
  const auto* topic = routes_->find(name);
  return topic != nullptr && topic->config.compacts();
}
std::string routed_topics::owner_of(const topic_id& id) const {
  const auto* topic = routes_->find(id);
  return topic != nullptr ? topic->config.ownership.owner : "";
}
bool routed_topics::has_due_times(const topic_id& id) const {
  const auto* topic = routes_->find(id);
  return topic != nullptr && topic->config.index_due;
}
bool routed_topics::may_have_lost_records(const partition_key& partition, offset end) const {
  const auto* topic = routes_->find(partition.topic);
  return topic == nullptr || topic->config.syncs_later() || !routes_->recovery.acknowledged
         || std::ranges::any_of(routes_->losses, [&](const records_lost& loss) {
              return loss.key == partition && loss.from < end;
            });
}

void group_coordinator_state::start(group_coordinator_options options) {
  env_ = options.env;
  key_ = options.key;
  epoch_ = options.epoch;
  reporter_.emplace(env_->open_transactions, key_);
  ids_.emplace(options.epoch);
  coordinator_log::owner& as_owner = *this;
  log_.emplace(std::move(options), as_owner,
               [me = group_coordinator_actor{self}](ptr<coordinator_log_event> event) {
                 caf::anon_send(me, std::move(event));
               });
  log_->start();
}

// -- the log and its table ---

void group_coordinator_state::on_log_event(const coordinator_log_event& event) {
  log_->on_event(event);
  carry_out();
}

table_read group_coordinator_state::load_state() {
  return [this](table_view& table) -> result<table_answer> {
    PESSOA_TRY(auto records, protocol::read_active_groups(table));
    return table_answer{[this, records = std::move(records)] {
      groups_.emplace(*ids_, env_->groups, topics_, protocol::participant{key_, epoch_, env_->round_trip},
                      env_->kafka_connections.load() + 1);
      topics_.look(*env_->routes);
      groups_->begin(records, env_->time->now());
      if (env_->bucket == nullptr) return;
      env_->bucket->groups().note_change(key_.index,
                                         env_->time->now()); // a batch may have been committed unseen
      env_->bucket->groups().note_queues(key_.index, groups_->has_queues());
    }};
  };
}

void group_coordinator_state::drop_state() {
  groups_.reset();
  for (auto& [id, command] : std::exchange(open_, {}))
    command->reply->answer(loading);
}

std::vector<keyed_record> group_coordinator_state::next_batch(size_t bytes_max) {
  auto records = groups_->decisions().next_batch(bytes_max);
  batch_has_offsets_ = std::ranges::any_of(records, [](const keyed_record& record) {
    return !record.key.empty()
           && static_cast<group_record_kind>(record.key.front()) == group_record_kind::offset;
  });
  return records;
}

void group_coordinator_state::on_batch_committed() {
  groups_->decisions().committed();
  auto rewinds = groups_->decisions().take_rewinds();
  if (env_->bucket == nullptr) return;
  if (!rewinds.empty()) env_->bucket->groups().note_rewinds(key_.index, epoch_, std::move(rewinds));
  if (batch_has_offsets_) env_->bucket->groups().note_change(key_.index, env_->time->now());
  env_->bucket->groups().note_queues(key_.index, groups_->has_queues());
}

void group_coordinator_state::read_groups(protocol::groups_query query) {
  log_->read([this, query = std::move(query)](table_view& table) -> result<table_answer> {
    PESSOA_TRY(auto found, protocol::read_groups(table, query));
    return table_answer{[this, found = std::move(found)] {
      topics_.look(*env_->routes);
      groups_->on_read(found, env_->time->now(), env_->time->wall());
    }};
  });
}

// -- serving ---

void group_coordinator_state::handle(const ptr<group_command>& command) {
  if (!serves()) return command->reply->answer(loading);
  if (open_.size() >= open_requests_max)
    return command->reply->answer(error{ec::overloaded, "too many requests wait for this coordinator"});
  command->id = next_id_++;
  open_.emplace(command->id, command);
  topics_.look(*env_->routes);
  groups_->handle(command->id, command->what, command->connection, env_->time->now(), env_->time->wall());
  members_.watch(self, *command, *groups_);
  carry_out();
}

void group_coordinator_state::receive(const transaction_message& message) {
  if (!serves()) return;
  topics_.look(*env_->routes);
  if (groups_->receive(message, env_->time->now(), env_->time->wall()))
    report_lost_transaction(*env_, *reporter_, key_, message.producer);
  carry_out();
}

// A question that fails gets no answer, and the rules repeat it.
void group_coordinator_state::ask_leaders() {
  const auto now = env_->time->now();
  while (!leader_calls_.empty() && leader_calls_.front().first <= now)
    leader_calls_.pop_front();
  for (const auto& question : groups_->take_epoch_questions(now)) {
    auto reply = make_responder<peer::queue_answer>(
        [me = group_coordinator_actor{self}, question](const result<peer::queue_answer>& answer) {
          if (const auto* found = answer ? std::get_if<peer::record_epoch>(&*answer) : nullptr)
            caf::anon_send(
                me, std::make_shared<protocol::found_epoch>(protocol::found_epoch{question, found->epoch}));
        });
    send_queue_call(
        *env_, {{}, peer::find_record_epoch{question.partition, question.next - 1, question.present}}, reply);
    leader_calls_.emplace_back(now + protocol::epoch_doubts::answer_wait, std::move(reply));
  }
}

void group_coordinator_state::on_epoch_found(const protocol::found_epoch& found) {
  if (!serves()) return;
  topics_.look(*env_->routes);
  groups_->on_epoch_found(found);
  carry_out();
}

void group_coordinator_state::on_routes() {
  if (!serves()) return;
  groups_->coordinators_changed(env_->time->now());
  carry_out();
}

void group_coordinator_state::on_member_down(const caf::down_msg& down) {
  for (auto id : members_.on_down(down, serves() ? &*groups_ : nullptr, *env_->time))
    open_.erase(id);
  if (serves()) carry_out();
}

void group_coordinator_state::carry_out() {
  if (!serves()) return schedule_tick();
  for (auto& [id, answer] : groups_->decisions().take_answers()) {
    if (auto* committed = std::get_if<protocol::offsets_committed>(&answer))
      env_->counters->commits_dropped += static_cast<uint64_t>(
          std::ranges::count(committed->offsets, protocol::group_error::partition_moved));
    auto found = open_.find(id);
    if (found == open_.end()) continue; // abandoned
    auto command = std::move(found->second);
    open_.erase(found);
    members_.answered(*command);
    if (auto* committed = std::get_if<protocol::offsets_committed>(&answer); committed && committed->refusal)
      command->reply->answer(*committed->refusal);
    else if (const auto* refused = std::get_if<protocol::group_refused>(&answer))
      command->reply->answer(refused->why);
    else
      command->reply->answer(std::move(answer));
  }
  for (auto& message : groups_->take_messages())
    send_transaction_message(*env_, std::move(message));
  reporter_->update(groups_->transactions());
  members_.push_rebalances(self, *groups_);
  if (auto query = groups_->next_query()) read_groups(std::move(*query));
  log_->flush();
  schedule_tick();
}

// -- time and end ---

void group_coordinator_state::upkeep() {
  if (!serves()) return;
  auto routes = env_->routes->load();
  // This node may hear of a new topic later than the one that wrote here before: only what is missing for long is gone.
  std::set<topic_id> missing;
  auto is_deleted = [&](const topic_id& topic) {
    if (routes->find(topic) != nullptr) return false;
    missing.insert(topic);
    return missing_.contains(topic);
  };
  topics_.look(*env_->routes);
  groups_->clean_up(is_deleted, env_->time->now(), env_->time->wall());
  missing_ = std::move(missing);
  // Kafka's clients would show only GROUP_MAX_SIZE_REACHED.
  if (groups_->is_nearly_full())
    env_->notices.note({"many-groups",
                        joined("a group coordinator on node ", env_->self, " is at or near its limit of ",
                               env_->groups.groups_max, " groups, at which it refuses new ones"),
                        "delete unused groups, or start the nodes with --offsets-retention 30d"},
                       env_->time->now(), 3 * env_->upkeep_interval);
  log_->upkeep();
  carry_out();
}

void group_coordinator_state::tick() {
  timer_.fired();
  log_->tick();
  if (serves()) {
    topics_.look(*env_->routes);
    groups_->tick(env_->time->now(), env_->time->wall());
    ask_leaders();
  }
  carry_out();
}

void group_coordinator_state::schedule_tick() {
  auto due = log_->next_deadline();
  if (auto groups = serves() ? groups_->next_deadline() : std::nullopt; groups && (!due || *groups < *due))
    due = groups;
  timer_.schedule(self, due, *env_->time);
}

void group_coordinator_state::retire() {
  leader_calls_.clear();
  open_.clear(); // each hears that this is not its coordinator
  self->quit();
}

} // namespace pessoa::actors

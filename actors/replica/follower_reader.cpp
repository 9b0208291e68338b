#include "actors/replica/follower_reader.hpp"

#include "actors/leader/consumer_read.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "protocol/partition/follower_refusal.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

// The leader has the records too, and knows better what is out of range. A copy that cannot be read is replaced.
error after_failed_follower_read(const error& why, const partition_key& key, const environment& env,
                                 const replica_actor& replica) {
  if (why.code == ec::overloaded) return why;
  if (why.code == ec::corrupt_data || why.code == ec::storage_failed) {
    const auto routes = env.routes->load();
    if (const auto* route = routes->find_partition(key); route != nullptr && route->leader != env.self) {
      env.log->fail("replica", joined(to_string(key), " cannot be read for a consumer: ", why.message));
      caf::anon_send(replica,
                     std::make_shared<epoch_failed>(epoch_failed{why, why.code == ec::corrupt_data}));
    }
  }
  return protocol::follower_refusal(key, why.message);
}

} // namespace

follower_reader::follower_reader(environment& env, replica_actor replica, log_loan log,
                                 const protocol::partition_follower& follower)
    : env_(env), replica_(std::move(replica)), log_(std::move(log)), follower_(follower),
      rules_(log_->key(), env.parked_fetches_max), meter_(env.meters.open(log_->key())) {}

protocol::follower_view follower_reader::view() const {
  const auto routes = env_.routes->load();
  const auto leader = routes->nodes.find(follower_.leader());
  const bool linked = leader != routes->nodes.end() && leader->second.linked && !routes->links.isolated;
  return {follower_, log_->oldest_open_transaction(), linked, env_.time->now()};
}

void follower_reader::fetch(const ptr<fetch_command>& command) {
  command->id = next_id_++;
  open_.emplace(command->id, command);
  env_.counters->fetches.fetch_add(1, std::memory_order_relaxed);
  carry_out(rules_.fetch(input_of(*command), view()));
}

void follower_reader::abandon(const ptr<fetch_command>& command) {
  const auto found = open_.find(command->id);
  if (found == open_.end() || found->second != command) return;
  rules_.forget(found->first);
  open_.erase(found);
}

void follower_reader::update() {
  rules_.note_lag(follower_, env_.time->now());
  if (rules_.parked() > 0) carry_out(rules_.update(view()));
}

void follower_reader::carry_out(protocol::read_effects effects) {
  for (auto& next : effects)
    std::visit([this](const auto& decided) { perform(decided); }, next);
}

ptr<fetch_command> follower_reader::take(protocol::request_id id) {
  auto found = open_.extract(id);
  PESSOA_ASSERT(!found.empty(), id);
  return std::move(found.mapped());
}

void follower_reader::perform(const protocol::read_log& read) {
  used_ = true;
  env_.reads->post([log = log_, command = take(read.id), read, env = &env_, replica = replica_,
                    cleaned_by_all = follower_.cleaned_by_all(), meter = meter_] {
    const auto began = env->time->now();
    auto data = read_for_consumer(*log, read, *command, cleaned_by_all);
    if (!data) {
      env->counters->fetch_errors.fetch_add(1, std::memory_order_relaxed);
      return command->reply->answer(after_failed_follower_read(data.error(), log->key(), *env, replica));
    }
    env->counters->bytes_out.fetch_add(data->batches.size(), std::memory_order_relaxed);
    env->counters->follower_bytes_out.fetch_add(data->batches.size(), std::memory_order_relaxed);
    meter->consumed_nearby.fetch_add(data->batches.size(), std::memory_order_relaxed);
    const auto due = answer_time(*data, began, *env);
    const auto pause = due - env->time->now();
    if (pause <= duration{0}) return command->reply->answer(std::move(data));
    env->counters->fetches_paced.fetch_add(1, std::memory_order_relaxed);
    caf::delayed_anon_send(replica, pause,
                           std::make_shared<paced_fetch>(paced_fetch{command->reply, std::move(*data), due}));
  });
}

void follower_reader::perform(const protocol::answer_fetch& answer) {
  const auto command = take(answer.id);
  if (answer.outcome) return command->reply->answer(without_records(*log_, *command, *answer.outcome));
  env_.counters->fetch_errors.fetch_add(1, std::memory_order_relaxed);
  command->reply->answer(answer.outcome.error());
}

} // namespace pessoa::actors

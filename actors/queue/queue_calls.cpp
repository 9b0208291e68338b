#include "actors/queue/queue_calls.hpp"

#include "actors/queue/node_queues.hpp"
#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"
#include "protocol/queue/revived_letters.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

namespace {

using call_reply = responder_ptr<peer::queue_answer>;

constexpr duration letters_timeout = std::chrono::seconds{10};

error no_receiver() { return {ec::not_leader, "the partition has no leader that can be reached"}; }

// Passes the outcome of a local request on, as `convert` makes it.
template <class T, class Convert>
responder_ptr<T> reply_through(const call_reply& reply, Convert convert) {
  return make_responder<T>([reply, convert](result<T> outcome) {
    reply->answer(outcome ? result<peer::queue_answer>{convert(std::move(*outcome))} : outcome.error());
  });
}

void ask_coordinator(const partition_route& route, peer::queue_call call, const call_reply& reply) {
  if (route.coordinator == nullptr) return reply->answer(no_receiver());
  auto command = std::make_shared<group_command>();
  if (auto* floors = std::get_if<peer::find_floors>(&call.what); floors != nullptr && call.group.empty())
    command->what = std::move(*floors);
  else
    command->what = protocol::share_request{std::move(call.group), std::move(call.what)};
  command->reply = reply_through<protocol::group_answer>(
      reply, [](protocol::group_answer answer) { return std::get<peer::queue_answer>(std::move(answer)); });
  caf::anon_send(route.coordinator->actor, std::move(command));
}

void append_letters(const environment& env, const leader_actor& leader, const bytes& batch,
                    const call_reply& reply) {
  batch_limits limits;
  limits.batch_bytes_max = message_bytes_max;
  const auto facts = validate_batch(batch, limits);
  if (!facts) return reply->answer(facts.error());
  auto command = std::make_shared<produce_command>();
  command->facts = *facts;
  command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[batch.size()]);
  std::ranges::copy(batch.view(), command->batch.get());
  command->deadline = env.time->now() + letters_timeout;
  command->dead_letters = true;
  command->reply = reply_through<protocol::produced>(
      reply, [count = parse_batch_header(batch)->record_count](const protocol::produced& written) {
        return peer::queue_answer{
            peer::partition_bounds{no_offset, written.base != no_offset ? written.base + count : no_offset}};
      });
  caf::anon_send(leader, std::move(command));
}

void find_bounds(const leader_actor& leader, bool confirmed, const call_reply& reply) {
  auto to_bounds = [](const partition_status& status) {
    return peer::queue_answer{
        peer::partition_bounds{status.log_start, status.high_watermark, status.local_start}};
  };
  caf::anon_send(leader, std::make_shared<status_query>(
                             status_query{reply_through<partition_status>(reply, to_bounds), {}, confirmed}));
}

void list_letters(const environment& env, const leader_actor& leader, const std::string& queue, offset from,
                  const call_reply& reply) {
  constexpr duration patience = std::chrono::seconds{2}; // for the bucket; less than the caller's
  auto command = std::make_shared<fetch_command>();
  command->from = from;
  command->deadline = env.time->now() + patience;
  command->reply = make_responder<fetched>([reply, queue, from](const result<fetched>& read) {
    auto listed = read ? protocol::list_letters_in(read->batches, {from, read->next}, queue) : read.error();
    reply->answer(listed ? result<peer::queue_answer>{peer::queue_answer{std::move(*listed)}}
                         : listed.error());
  });
  caf::anon_send(leader, std::move(command));
}

void find_record_epoch(const leader_actor& leader, const peer::find_record_epoch& asked,
                       const call_reply& reply) {
  auto convert = [](const protocol::epoch_end& found) {
    return peer::queue_answer{peer::record_epoch{found.epoch}};
  };
  caf::anon_send(leader, std::make_shared<epoch_query>(
                             epoch_query{no_epoch, asked.known_epoch,
                                         reply_through<protocol::epoch_end>(reply, convert), asked.record}));
}

template <class Answer>
void ask_index(const environment& env, const leader_actor& leader, index_request what,
               const call_reply& reply) {
  constexpr duration patience = std::chrono::seconds{2}; // less than the caller's
  auto convert = [](const index_answer& answer) { return peer::queue_answer{std::get<Answer>(answer)}; };
  caf::anon_send(leader,
                 std::make_shared<index_query>(index_query{std::move(what), env.time->now() + patience,
                                                           reply_through<index_answer>(reply, convert)}));
}

void serve_call(const environment& env, peer::queue_call call, const call_reply& reply) {
  const auto routes = env.routes->load();
  const auto* route = route_of_call(*routes, call);
  if (route == nullptr || route->local == nullptr) return reply->answer(no_receiver());
  if (const auto* find = std::get_if<peer::find_bounds>(&call.what))
    return find_bounds(route->local->actor, find->confirmed, reply);
  if (const auto* count = std::get_if<peer::count_partition_jobs>(&call.what))
    return ask_index<job_counts_by_time>(env, route->local->actor, count->what, reply);
  if (std::holds_alternative<peer::check_partition_keys>(call.what))
    return ask_index<misplaced_record>(env, route->local->actor, find_misplaced{}, reply);
  if (const auto* list = std::get_if<peer::list_letters>(&call.what))
    return list_letters(env, route->local->actor, call.group, list->from, reply);
  if (const auto* find = std::get_if<peer::find_record_epoch>(&call.what))
    return find_record_epoch(route->local->actor, *find, reply);
  const auto* letters = std::get_if<peer::append_letters>(&call.what);
  if (letters == nullptr) return ask_coordinator(*route, std::move(call), reply);
  if (routes->find(letters->partition.topic)->restore.running)
    return reply->answer(error{ec::topic_restoring, "their topic is being restored"});
  append_letters(env, route->local->actor, letters->batch, reply);
}

void send_queue_message(const environment& env, node_id to, peer::queue_message message) {
  if (to == env.self)
    deliver_queue_message(env, to, std::move(message));
  else if (env.peers != nullptr)
    env.peers->send(to, std::move(message));
}

} // namespace

const partition_route* route_of_call(const routing_snapshot& routes, const peer::queue_call& call) {
  if (const auto* letters = std::get_if<peer::append_letters>(&call.what))
    return routes.find_partition(letters->partition);
  if (const auto* bounds = std::get_if<peer::find_bounds>(&call.what))
    return routes.find_partition(bounds->partition);
  if (const auto* count = std::get_if<peer::count_partition_jobs>(&call.what))
    return routes.find_partition(count->partition);
  if (const auto* check = std::get_if<peer::check_partition_keys>(&call.what))
    return routes.find_partition(check->partition);
  if (const auto* list = std::get_if<peer::list_letters>(&call.what))
    return routes.find_partition(list->partition);
  if (const auto* find = std::get_if<peer::find_record_epoch>(&call.what))
    return routes.find_partition(find->partition);
  const auto* topic = routes.find(offsets_topic);
  if (topic == nullptr) return nullptr;
  if (const auto* floors = std::get_if<peer::find_floors>(&call.what);
      floors != nullptr && call.group.empty())
    return topic->find(floors->coordinator);
  return topic->find(partition_of_group(call.group, topic->partitions.size()));
}

void send_queue_call(const environment& env, peer::queue_call call, const call_reply& reply) {
  const auto routes = env.routes->load();
  const auto* route = route_of_call(*routes, call);
  const auto node = route != nullptr ? routes->nodes.find(route->leader) : routes->nodes.end();
  if (node == routes->nodes.end() || !node->second.linked) return reply->answer(no_receiver());
  send_queue_message(env, route->leader, {env.process, env.queues->open_call(reply), std::move(call)});
}

void deliver_queue_message(const environment& env, node_id from, peer::queue_message message) {
  if (auto* call = std::get_if<peer::queue_call>(&message.what)) {
    auto send_back = [&env, from, process = message.process,
                      id = message.id](result<peer::queue_answer> outcome) {
      peer::queue_message out{process, id, {}};
      if (outcome)
        out.what = std::move(*outcome);
      else
        out.what = outcome.error();
      send_queue_message(env, from, std::move(out));
    };
    return serve_call(env, std::move(*call), make_responder<peer::queue_answer>(std::move(send_back)));
  }
  const auto reply = message.process == env.process ? env.queues->close_call(message.id) : nullptr;
  if (reply == nullptr) return;
  if (auto* answer = std::get_if<peer::queue_answer>(&message.what))
    reply->answer(std::move(*answer));
  else
    reply->answer(std::get<error>(message.what));
}

} // namespace pessoa::actors

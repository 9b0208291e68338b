#include "actors/transaction/delivery.hpp"

#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

namespace {

const partition_route* coordinator_route_of(const routing_snapshot& routes, producer_id producer) {
  const auto* topic = routes.find(transactions_topic);
  if (topic == nullptr || producer < producer_id{0}) return nullptr;
  return &topic->partitions[static_cast<size_t>(producer.value()) % topic->partitions.size()];
}

void deliver_here(const routing_snapshot& routes, peer::transaction_message message) {
  const auto* coordinator = coordinator_route_of(routes, message.producer);
  if (!message.is_for_participant()) {
    if (coordinator != nullptr && coordinator->transaction_coordinator != nullptr)
      caf::anon_send(coordinator->transaction_coordinator->actor,
                     std::make_shared<transaction_message>(std::move(message)));
    return;
  }
  // Numbers expire, so they alone cannot fence a deposed coordinator.
  if (coordinator != nullptr && message.coordinator_epoch < coordinator->epoch) return;
  const auto* participant = routes.find_partition(message.participant);
  if (participant == nullptr || participant->local == nullptr) return;
  auto shared = std::make_shared<transaction_message>(std::move(message));
  if (participant->coordinator != nullptr)
    caf::anon_send(participant->coordinator->actor, std::move(shared));
  else if (!is_internal_topic(routes.find(shared->participant.topic)->name))
    caf::anon_send(participant->local->actor, std::move(shared));
}

} // namespace

void send_transaction_message(const environment& env, peer::transaction_message message) {
  if (env.routes == nullptr) return;
  const auto routes = env.routes->load();
  if (auto* request = std::get_if<peer::grant_request>(&message.what)) request->index = routes->index;
  const auto* receiver = message.is_for_participant() ? routes->find_partition(message.participant)
                                                      : coordinator_route_of(*routes, message.producer);
  if (receiver == nullptr || receiver->leader == node_id{-1}) return;
  if (receiver->leader == env.self)
    deliver_here(*routes, std::move(message));
  else if (env.peers != nullptr)
    env.peers->send(receiver->leader, std::move(message));
}

void deliver_transaction_message(const environment& env, peer::transaction_message message) {
  deliver_here(*env.routes->load(), std::move(message));
}

void report_lost_transaction(const environment& env, transaction_watch::reporter& reporter,
                             const partition_key& partition, producer_id producer) {
  env.counters->transactions_lost.fetch_add(1, std::memory_order_relaxed);
  reporter.note_lost(producer, env.time->wall());
  env.log->fail("transactions",
                joined(to_string(partition), ": the open transaction of producer ", producer,
                       " is aborted, because its coordinator does not know it: records were lost"));
}

} // namespace pessoa::actors

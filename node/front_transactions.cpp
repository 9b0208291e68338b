// The front's way to transaction coordinators, and to the transactions of a partition.
#include "node/front.hpp"

#include "actors/route_handles.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"
#include "api/bridge.hpp"
#include "schema/internal_topics.hpp"

#include <caf/send.hpp>

namespace pessoa::node {

kj::Promise<result<protocol::transaction_answer>>
front::send_to_transactions(partition_id partition, protocol::transaction_request request) {
  const error elsewhere{ec::not_leader, "the coordinator of this transactional id is not here"};
  const auto snapshot = routes();
  const auto* topic = snapshot->find(transactions_topic);
  const auto* route = topic != nullptr ? topic->find(partition) : nullptr;
  if (route == nullptr || route->transaction_coordinator == nullptr)
    return result<protocol::transaction_answer>{elsewhere};
  if (snapshot->cut_off(*route)) {
    note_cut_off_request();
    return result<protocol::transaction_answer>{elsewhere};
  }
  auto made = api::bridge<protocol::transaction_answer>(loop_, elsewhere);
  caf::anon_send(route->transaction_coordinator->actor,
                 std::make_shared<actors::transaction_command>(
                     actors::transaction_command{std::move(request), connection_, made.reply}));
  return kj::mv(made.promise);
}

void front::send_abort(const partition_key& key, const producer_identity& producer) {
  actors::send_transaction_message(*node_.env, {key, producer.producer, peer::abort_request{producer.epoch}});
}

kj::Promise<result<std::shared_ptr<const producer_table>>> front::producers(const partition_key& key) {
  using outcome = result<std::shared_ptr<const producer_table>>;
  const auto leader = local_leader(key.topic, key.index);
  if (!leader) return outcome{leader.error()};
  auto made =
      api::bridge<actors::partition_status>(loop_, {ec::not_leader, "the partition's leader has ended"});
  caf::anon_send(*leader, std::make_shared<actors::status_query>(
                              actors::status_query{.reply = made.reply, .with_producers = true}));
  return made.promise.then([](const result<actors::partition_status>& status) {
    return status ? outcome{status->producers} : outcome{status.error()};
  });
}

} // namespace pessoa::node

#include "node/peer/dispatch.hpp"

#include "actors/archive/upload_questions.hpp"
#include "actors/events.hpp"
#include "actors/peer/peer_spawner.hpp"
#include "actors/queue/queue_calls.hpp"
#include "actors/route_handles.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"
#include "protocol/metadata/feature_rules.hpp"
#include "schema/base/joined.hpp"

#include <caf/send.hpp>

namespace pessoa::node {

namespace {

using word_ptr = std::shared_ptr<actors::peer_word>;

const actors::partition_route* route_of(const actors::routing_snapshot& routes, const partition_key& key) {
  auto* topic = routes.find(key.topic);
  if (topic == nullptr || key.index.value() < 0) return nullptr;
  auto index = static_cast<size_t>(key.index.value());
  return index < topic->partitions.size() ? &topic->partitions[index] : nullptr;
}

class dispatcher {
public:
  dispatcher(actors::environment* env, const actors::controller_actor& controller,
             actors::broker_actor broker)
      : env_(env), controller_(controller), broker_(broker), peers_(env, controller, std::move(broker)) {}

  void take(const word_ptr& word) const {
    if (auto* message = std::get_if<peer::transaction_message>(&word->what))
      return actors::deliver_transaction_message(*env_, std::move(*message));
    if (auto* message = std::get_if<peer::queue_message>(&word->what))
      return actors::deliver_queue_message(*env_, word->from.node, std::move(*message));
    if (const auto* question = std::get_if<peer::ask_uploads>(&word->what))
      return actors::answer_upload_question(*env_, word->from.node, *question);
    if (auto* answer = std::get_if<peer::uploads_told>(&word->what))
      return actors::deliver_upload_answer(*env_, word->from.node, std::move(*answer));
    auto* replication = std::get_if<peer::replica_message>(&word->what);
    if (replication == nullptr) return caf::anon_send(controller_, word);
    if (const auto* summons = std::get_if<peer::replica_confirm>(replication);
        summons != nullptr && summons->life == incarnation{})
      return caf::anon_send(broker_,
                            std::make_shared<actors::replica_wanted>(actors::replica_wanted{summons->key}));
    auto routes = env_->routes->load();
    std::visit([&](auto& message) { route(*routes, message, word); }, *replication);
  }

  void tell(const actors::peer_changed& change) {
    actors::record_link(*env_, change.peer.node, change.up, change.why);
    if (change.up) env_->routes->set_link_broken(change.peer.node, std::nullopt);
    peers_.link_changed(change);
  }

private:
  // To the leader.
  void route(const actors::routing_snapshot& routes, const peer::replica_fetch& message,
             const word_ptr& word) const {
    if (auto* route = route_of(routes, message.key); route != nullptr && route->local)
      return env_->direct.send(route->local->actor, word);
    // The follower waits until its metadata is as new as ours, or asks again.
    env_->peers->send(word->from.node,
                      peer::replica_message{peer::replica_refused{message.key, message.epoch, message.life,
                                                                  ec::not_leader, routes.index}});
  }
  void route(const actors::routing_snapshot& routes, const peer::replica_progress& message,
             const word_ptr& word) const {
    // Without a leader here it is dropped, and the follower's next fetch is refused.
    if (auto* route = route_of(routes, message.key); route != nullptr && route->local)
      env_->direct.send(route->local->actor, word);
  }
  // To the follower. A copy that is not open yet asks again once it is.
  template <class Message>
  void route(const actors::routing_snapshot& routes, const Message& message, const word_ptr& word) const {
    if (auto* route = route_of(routes, message.key); route != nullptr && route->hosted)
      env_->direct.send(route->hosted->actor, word);
  }

  const actors::environment* env_;
  const actors::controller_actor controller_;
  const actors::broker_actor broker_;
  actors::peer_spawner peers_;
};

} // namespace

peer_links_hooks dispatch_to(actors::environment* env, actors::controller_actor controller,
                             actors::broker_actor broker) {
  auto to = std::make_shared<dispatcher>(env, std::move(controller), std::move(broker));
  peer_links_hooks hooks;
  hooks.word = [to](word_ptr word) { to->take(word); };
  hooks.changed = [to](const actors::peer_changed& change) { to->tell(change); };
  hooks.broken = [env](node_id node) { env->routes->set_link_broken(node, env->time->now()); };
  hooks.directory_of = [env](node_id node) -> std::optional<directory_id> {
    auto routes = env->routes->load();
    auto found = routes->nodes.find(node);
    if (found == routes->nodes.end()) return std::nullopt;
    return found->second.registration.directory;
  };
  // Only ec::node_removed lets the caller rejoin. A node that a recovery has dropped may have the last copy of records.
  hooks.why_shut_out = [env](node_id node) -> error {
    const auto routes = env->routes->load();
    if (std::ranges::count(routes->recovery.removed, node) > 0)
      return {ec::denied, joined("node ", node,
                                 " was removed by 'pessoa recover': save what you need of its directory, and "
                                 "join with an empty one")};
    if (std::ranges::count(routes->removed_nodes, node) > 0)
      return {ec::node_removed,
              joined("node ", node,
                     " was removed from the cluster: it joins with an empty directory, or with --rejoin")};
    return {};
  };
  return hooks;
}

result<std::function<error(node_id)>> older_peer_judge(const actors::metadata_log& opened,
                                                       const actors::environment& env) {
  PESSOA_TRY(const auto stored, actors::image_at_end(opened));
  return std::function<error(node_id)>{
      [&env, last = stored.last(), stored_level = stored.feature_level(), stored_nodes = stored.nodes(),
       is_unfinished = protocol::has_unfinished_upgrade(env.self, stored)](node_id other) {
        const auto judge_by = [&](const auto& nodes, int32_t level) {
          std::optional<int32_t> registered;
          if (const auto found = nodes.find(other); found != nodes.end())
            registered = found->second.registration.feature_level;
          return protocol::refuse_older_peer(other, registered, level, is_unfinished);
        };
        const auto routes = env.routes->load();
        return routes->index < last ? judge_by(stored_nodes, stored_level)
                                    : judge_by(routes->nodes, routes->feature_level);
      }};
}

} // namespace pessoa::node

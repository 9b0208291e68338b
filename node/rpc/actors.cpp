#include "node/rpc/actors.hpp"

#include "api/actor_tree.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

void write_actor(const api::actor_entry& actor, wire::ActorInfo::Builder out) {
  out.setRole(text(actor.role));
  out.setDepth(actor.depth);
  out.setTopic(text(actor.topic));
  out.setPartition(actor.partition.value());
  out.setEpoch(actor.epoch.value());
  out.setOtherNode(actor.other_node.value());
  out.setGroup(text(actor.group));
  out.setCount(static_cast<uint32_t>(actor.count));
}

kj::Promise<void> forward_actors(rpc_caller& caller, node_id node, actors_context context) {
  auto routes = caller.to.routes();
  if (!routes->nodes.contains(node))
    return fail(context,
                {ec::not_found, joined("there is no node ", node, ": 'pessoa cluster info' lists them")});
  auto there = caller.others.link_to(node, *routes);
  if (!there) return fail(context, {ec::not_found, joined("node ", node, " is down")});
  return caller.others.sessions().ask(there, context, relay_margin, ec::leader_not_available,
                                      [context, node](wire::Session::Client session) mutable {
                                        auto request =
                                            session.adminRequest().send().getAdmin().actorsRequest();
                                        request.setNode(node.value());
                                        request.setFrom(context.getParams().getFrom());
                                        return request.send();
                                      });
}

} // namespace

kj::Promise<void> answer_actors(rpc_caller& caller, actors_context context) {
  auto in = context.getParams();
  const node_id node{in.getNode()};
  if (node != node_id{-1} && node != caller.to.self()) return forward_actors(caller, node, context);
  const api::actor_cursor from{text_of(in.getFrom().getTopic()),
                               static_cast<size_t>(std::max(in.getFrom().getPartition(), 0))};
  const auto page =
      api::list_actors(*caller.to.routes(), caller.to.self(), caller.to.members_by_group(), from);
  auto out = context.getResults();
  auto list = out.initActors(static_cast<unsigned>(page.actors.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    write_actor(page.actors[i], list[i]);
  if (page.next) {
    out.initNext().setTopic(text(page.next->topic));
    out.getNext().setPartition(static_cast<int32_t>(page.next->partition));
  }
  return kj::READY_NOW;
}

} // namespace pessoa::node

// The delivery of requests about queues.
#include "actors/queue/queue_calls.hpp"
#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"
#include "api/bridge.hpp"
#include "node/front.hpp"
#include "node/member_registry.hpp"

#include <caf/send.hpp>

namespace pessoa::node {

kj::Promise<result<protocol::worker_answer>> front::send_to_dispatcher(const std::string& queue,
                                                                       protocol::worker_request request) {
  using outcome = result<protocol::worker_answer>;
  if (members_ == nullptr) members_ = std::make_shared<connection_members>(node_.members);
  auto command = std::make_shared<actors::worker_command>(
      actors::worker_command{queue, std::move(request), members_->actor_for(queue)});
  if (command->member == nullptr)
    return outcome{protocol::worker_answer{protocol::queue_error::too_many_sessions}};
  command->what.reserve = [replies = replies_](size_t bytes) -> std::shared_ptr<void> {
    auto ticket = replies->try_acquire(bytes);
    return ticket ? std::make_shared<byte_budget::ticket>(std::move(*ticket)) : nullptr;
  };
  auto made =
      api::bridge<protocol::worker_answer>(loop_, {ec::not_leader, "the queue's dispatcher has ended"});
  command->reply = std::move(made.reply);
  const auto snapshot = routes();
  if (snapshot->links.isolated) note_cut_off_request();
  if (const auto running = snapshot->dispatchers.find(queue); running != snapshot->dispatchers.end())
    caf::anon_send(running->second->actor, std::move(command));
  else
    caf::anon_send(node_.broker, std::move(command));
  return kj::mv(made.promise);
}

kj::Promise<result<peer::queue_answer>> front::send_queue_call(peer::queue_call call) {
  using outcome = result<peer::queue_answer>;
  constexpr duration timeout = std::chrono::seconds{3};
  if (node_.env == nullptr) return outcome{error{ec::shutting_down, "the node is stopping"}};
  const error no_answer{ec::timed_out, "the leader has not answered"};
  auto made = api::bridge<peer::queue_answer>(loop_, no_answer);
  actors::send_queue_call(*node_.env, std::move(call), made.reply);
  return kj::mv(made.promise)
      .exclusiveJoin(after(timeout).then([no_answer] { return outcome{no_answer}; }))
      .attach(std::move(made.reply));
}

} // namespace pessoa::node

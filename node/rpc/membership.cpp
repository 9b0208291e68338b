#include "node/rpc/membership.hpp"

#include "api/groups.hpp"
#include "api/operator_requests.hpp"
#include "node/rpc/call_rights.hpp"
#include "node/rpc/coordinator_route.hpp"
#include "node/rpc/relayed_membership.hpp"
#include "node/rpc/requests.hpp"
#include "node/rpc/translate.hpp"
#include "protocol/group/group_member.hpp"
#include "schema/wire/cancellation.hpp"

namespace pessoa::node {

namespace {

using protocol::group_answer;
using protocol::topic_parts;
using outcome = result<group_answer>;

constexpr duration pause = std::chrono::milliseconds{50}; // before a question is repeated
constexpr duration patience = std::chrono::seconds{30};   // with a commit that meets a group in change
// until this node knows what another one assigned
constexpr duration topic_patience = std::chrono::seconds{5};

void write(const topic_parts& parts, capnp::List<wire::TopicPartition>::Builder out) {
  unsigned i = 0;
  for (auto& [topic, partition] : parts) {
    out[i].setTopic(text(topic));
    out[i++].setPartition(partition);
  }
}

// Kafka's clients may commit without an epoch. The present one then keeps the reader away from a deposed leader,
// which would call the offset out of range and send the reader back to the start.
leader_epoch epoch_to_read_in(const protocol::fetched_offset& committed, const actors::topic_route& topic) {
  auto index = static_cast<size_t>(committed.partition.index.value());
  if (committed.epoch != no_epoch || index >= topic.partitions.size()) return committed.epoch;
  return topic.partitions[index].epoch;
}

// A relay speaks for its client.
api::caller member_caller(api::caller sender, const join_group_request& request) {
  if (sender.protocol != api::client_protocol::relay || request.client_address.empty()) return sender;
  sender.client_id = request.client_id;
  sender.address = request.client_address;
  return sender;
}

class membership final : public guarded_server<wire::GroupMembership>, private kj::TaskSet::ErrorHandler {
public:
  membership(std::shared_ptr<rpc_caller> caller, join_group_request asked,
             wire::GroupListener::Client listener, rpc_caller::place place)
      : guarded_server(*caller, asked.group), caller_(std::move(caller)), place_(std::move(place)),
        group_(asked.group), listener_(kj::mv(listener)),
        to_(caller_->to.for_member(member_caller(caller_->to.who(), asked))),
        member_(options(asked), std::move(asked.topics), std::move(asked.held), asked.epoch, now()),
        told_(kj::READY_NOW), committed_(kj::Promise<void>{kj::READY_NOW}.fork()), tasks_(*this) {
    to_->host_native_member([&loop = to_->loop(), weak = std::weak_ptr{this_}] {
      loop.post([weak] {
        if (auto alive = weak.lock()) (*alive)->on_rebalance();
      });
    });
    wake();
  }

  kj::Promise<void> heartbeat(HeartbeatContext context) override {
    return unless_over(context, [this] { member_.heard(now()); });
  }

  kj::Promise<void> subscribe(SubscribeContext context) override {
    auto topics = read_topics(context.getParams().getTopics());
    if (!topics) return fail(context, topics.error());
    if (member_.has_bundles())
      return fail(context, error{ec::invalid_argument, "a member with bundles cannot change its topics"});
    return unless_over(context, [&] { member_.subscribe(std::move(*topics)); });
  }

  kj::Promise<void> leave(LeaveContext) override {
    member_.heard(now());
    member_.leave();
    wake();
    auto left = kj::newPromiseAndFulfiller<void>();
    leaving_.push_back(kj::mv(left.fulfiller));
    return kj::mv(left.promise);
  }

  kj::Promise<void> commit(CommitContext context) override {
    auto offsets = read_group_positions(context.getParams().getOffsets());
    if (!offsets) return fail(context, offsets.error());
    if (auto known = api::resolve_offsets(*offsets, *to_->routes()); !known)
      return fail(context, known.error());
    context.releaseParams();
    allow_cancellation(context);
    member_.heard(now());
    // One after the other, so that commits keep their order.
    auto before = committed_.addBranch();
    auto done = kj::newPromiseAndFulfiller<void>();
    committed_ = done.promise.fork();
    return before
        .then([this, offsets = std::move(*offsets)]() mutable {
          return store({std::move(offsets), {}, now() + patience});
        })
        .then([context](result<void> stored) mutable {
          if (!stored) refuse(context, stored.error());
        })
        .attach(kj::defer([done = kj::mv(done.fulfiller)]() mutable { done->fulfill(); }));
  }

private:
  [[nodiscard]] instant now() const { return caller_->to.time().now(); }

  protocol::member_options options(const join_group_request& asked) const {
    protocol::member_options out;
    out.group = asked.group;
    out.who.member = asked.member;
    if (!asked.instance.empty()) out.who.instance = asked.instance;
    out.rack = asked.rack;
    out.bundles = asked.bundles;
    out.session = asked.session;
    out.release = asked.release;
    return out;
  }

  // -- the member's course: wake() after everything that may have changed it ---

  void wake() {
    if (std::exchange(awake_, true)) return;
    step_ = kj::evalLater([this] {
              awake_ = false;
              go_on();
            }).eagerlyEvaluate(nullptr);
  }

  void on_rebalance() {
    member_.group_changes();
    wake();
  }

  void go_on() {
    auto routes = to_->routes();
    auto sizes = [&](const std::string& topic) {
      auto* found = routes->find(topic);
      return found != nullptr ? static_cast<int32_t>(found->partitions.size()) : 0;
    };
    auto racks = [&](const protocol::topic_part& part) {
      auto* topic = routes->find(part.first);
      return topic != nullptr ? routes->racks_of(*topic, partition_id{part.second}) : std::set<std::string>{};
    };
    auto orders = member_.next(now(), sizes, racks);
    if (orders.assigned)
      tell([this, parts = std::move(orders.take_up)] { return assign_after_commits(parts); });
    if (!orders.give_up.empty())
      tell([this, parts = std::move(orders.give_up), lost = orders.lost] { return revoke(parts, lost); });
    if (orders.ask) ask(std::move(*orders.ask));
    if (member_.over()) return finish(std::move(orders.end));
    auto rest = std::max<duration>(member_.next_deadline() - now(), std::chrono::milliseconds{1});
    alarm_ = to_->after(rest).then([this] { wake(); }).eagerlyEvaluate(nullptr);
  }

  void ask(protocol::group_request request) {
    question_ = to_->ask_group(group_, std::move(request))
                    .then([this](outcome answer) {
                      member_.answered(answer, now());
                      wake();
                    })
                    .eagerlyEvaluate(nullptr);
  }

  void leave_with(const error& why) {
    leave_reason_ = why;
    member_.leave();
    wake();
  }

  void finish(std::optional<error> why) {
    alarm_ = nullptr;
    to_->end_members();
    for (auto& each : leaving_)
      each->fulfill();
    leaving_.clear();
    if (!why) why = std::exchange(leave_reason_, std::nullopt);
    if (!why) return;
    over_ = *why;
    tell([this] {
      auto call = listener_.endRequest();
      wire::write_error(*over_, call.initError());
      tasks_.add(call.send().ignoreResult());
      return kj::Promise<void>{kj::READY_NOW};
    });
  }

  // -- the client ---

  // In the order of the calls.
  template <class Call>
  void tell(Call call) {
    told_ = kj::mv(told_).then(std::move(call)).eagerlyEvaluate(nullptr);
  }

  // A commit that waited for the rebalance may be for a partition that comes back. Stored after its offset
  // was read, it would lie ahead of the member's next commit.
  kj::Promise<void> assign_after_commits(const topic_parts& parts) {
    return committed_.addBranch().then([this, parts] { return assign(parts, now() + topic_patience); });
  }

  // With the offset where each begins, which its last owner has committed by now.
  kj::Promise<void> assign(const topic_parts& parts, instant until) {
    auto routes = to_->routes();
    for (auto& [topic, partition] : parts)
      if (routes->find(topic) == nullptr && now() < until)
        return to_->after(pause).then([this, parts, until] { return assign(parts, until); });
    // Stable offsets would wait for a dead owner's transaction, which only the new owner can abort early.
    if (parts.empty() || member_.has_bundles()) {
      send_assignment(parts, {}, *routes);
      return kj::READY_NOW;
    }
    protocol::fetch_offsets request{group_, std::nullopt};
    for (auto& [topic, partition] : parts)
      if (auto* route = routes->find(topic)) request.awaited.insert({route->id, partition_id{partition}});
    request.stable = !request.awaited.empty();
    return to_->ask_group(group_, request)
        .then([this, parts, until, awaited = request.awaited](outcome answer) -> kj::Promise<void> {
          auto is_pending = [&](auto& offset) {
            return offset.unstable && awaited.contains(offset.partition);
          };
          if (answer && std::ranges::any_of(std::get<protocol::offsets_fetched>(*answer).offsets, is_pending))
            return member_.over() ? kj::READY_NOW : assign(parts, until);
          if (answer) {
            send_assignment(parts, std::get<protocol::offsets_fetched>(*answer), *to_->routes());
          } else if (answer.error().code == ec::group_denied) {
            leave_with(answer.error());
          } else if (!member_.over()) {
            // The group counts them as assigned, and the member's next heartbeat may well succeed.
            return to_->after(pause).then([this, parts, until] { return assign(parts, until); });
          }
          return kj::READY_NOW;
        });
  }

  void send_assignment(const topic_parts& parts, const protocol::offsets_fetched& committed,
                       const actors::routing_snapshot& routes) {
    std::map<partition_key, const protocol::fetched_offset*> known;
    std::set<topic_id> read; // by native members
    for (auto& each : committed.offsets) {
      known[each.partition] = &each;
      if (each.metadata.substr(0, each.metadata.find(' ')) == native_mark) read.insert(each.partition.topic);
    }
    auto call = listener_.assignRequest();
    call.setMemberId(text(member_.id()));
    call.setEpoch(member_.generation());
    auto list = call.initPartitions(static_cast<unsigned>(parts.size()));
    unsigned i = 0;
    for (auto& [topic, partition] : parts) {
      auto out = list[i++];
      out.initAt().setTopic(text(topic));
      out.getAt().setPartition(partition);
      auto* route = routes.find(topic);
      if (route == nullptr) continue; // it is gone, as the client will find
      wire::write(route->id, out.initTopicId());
      auto found = known.find({route->id, partition_id{partition}});
      if (found != known.end()) {
        out.setOffset(found->second->next.value());
        out.setEpoch(epoch_to_read_in(*found->second, *route).value());
      } else {
        out.setFromStart(read.contains(route->id));
      }
    }
    tasks_.add(call.send().ignoreResult());
  }

  kj::Promise<void> revoke(const topic_parts& parts, bool lost) {
    auto call = listener_.revokeRequest();
    write(parts, call.initPartitions(static_cast<unsigned>(parts.size())));
    call.setLost(lost);
    tasks_.add(call.send().ignoreResult().then([this, parts] {
      member_.heard(now());
      member_.given_up(parts);
      wake();
    }));
    return kj::READY_NOW;
  }

  // Either the connection has ended, and this object will, too; or the client has no listener, and the
  // member's session expires.
  void taskFailed(kj::Exception&&) override {}

  // -- commits ---

  struct commit_in_doubt {
    std::vector<protocol::offset_to_commit> offsets; // not stored yet
    std::string refused;                             // partitions that are not the member's
    instant until;
  };

  kj::Promise<result<void>> again(commit_in_doubt rest) {
    return to_->after(pause).then(
        [this, rest = std::move(rest)]() mutable { return store(std::move(rest)); });
  }

  kj::Promise<result<void>> store(commit_in_doubt open) {
    if (member_.over()) return result<void>{why_over()};
    // Without a generation the member owns nothing: the offsets are from before it lost its place.
    if (member_.lost() || member_.generation() < 0)
      return result<void>{error{ec::invalid_argument,
                                "this member's session has expired, and its partitions went to others in"
                                " consumer group "
                                    + group_}};
    auto asked = member_.commit(open.offsets);
    if (!asked && now() < open.until) return again(std::move(open));
    if (!asked)
      return result<void>{
          error{ec::timed_out,
                "consumer group " + group_ + " was rebalancing for too long, and the commit was not stored"}};
    auto generation = asked->generation;
    return to_->ask_group(group_, std::move(*asked))
        .then([this, open = std::move(open), generation](outcome answer) mutable {
          return judge(std::move(open), answer, generation);
        });
  }

  kj::Promise<result<void>> judge(commit_in_doubt open, const outcome& answer, int32_t asked_in) {
    bool in_time = now() < open.until;
    if (!answer && answer.error().code == ec::overloaded && in_time) return again(std::move(open));
    if (!answer) return result<void>{answer.error()};
    auto& done = std::get<protocol::offsets_committed>(*answer).offsets;
    std::vector<protocol::offset_to_commit> rest;
    for (size_t i = 0; i < open.offsets.size(); ++i) {
      auto& offset = open.offsets[i];
      if (done[i] == protocol::group_error::none) continue;
      if (in_time && member_.may_pass(done[i], asked_in))
        rest.push_back(std::move(offset));
      else if (open.refused.size() < refused_bytes_max)
        open.refused += " " + offset.topic + "-" + std::to_string(offset.partition.index.value());
    }
    open.offsets = std::move(rest);
    if (!open.offsets.empty()) return again(std::move(open));
    if (open.refused.empty()) return result<void>{};
    return result<void>{error{ec::invalid_argument, "other members of consumer group " + group_
                                                        + " read these by now:" + open.refused}};
  }

  // -- answers ---

  [[nodiscard]] error why_over() const {
    return over_.value_or(error{ec::not_found, "this membership of consumer group " + group_ + " has ended"});
  }

  template <class Context, class Change>
  kj::Promise<void> unless_over(Context& context, Change change) {
    if (member_.over()) return fail(context, why_over());
    change();
    wake();
    return kj::READY_NOW;
  }

  static constexpr size_t refused_bytes_max = 1000;

  std::shared_ptr<rpc_caller> caller_;
  rpc_caller::place place_;
  std::string group_;
  wire::GroupListener::Client listener_;
  std::unique_ptr<api::front> to_;
  protocol::group_member member_;
  std::optional<error> over_, leave_reason_;
  std::shared_ptr<membership*> this_ = std::make_shared<membership*>(this); // for tasks that may outlive it
  bool awake_ = false;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> leaving_;
  kj::Promise<void> told_;
  kj::ForkedPromise<void> committed_;
  kj::TaskSet tasks_;
  kj::Promise<void> question_ = nullptr, alarm_ = nullptr, step_ = nullptr;
};

} // namespace

kj::Promise<void> join_group(const std::shared_ptr<rpc_caller>& caller, join_group_context context) {
  auto asked = read_join_group_request(context.getParams().getRequest());
  if (!asked) return fail(context, asked.error());
  allow_cancellation(context);
  auto routed = ensure_coordinator(*caller, asked->group);
  return routed.then([caller, context,
                      asked = std::move(*asked)](coordinator_route route) mutable -> kj::Promise<void> {
    if (!route) return fail(context, route.error());
    if (*route) return relay_join(caller, *route, context);
    auto place = caller->park();
    if (!place) return fail(context, place.error());
    context.getResults().setMembership(
        kj::heap<membership>(caller, std::move(asked), context.getParams().getListener(), std::move(*place)));
    return kj::READY_NOW;
  });
}

} // namespace pessoa::node

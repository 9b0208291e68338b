#include "node/front.hpp"

#include "actors/archive/node_bucket.hpp"
#include "actors/compaction/erasure_watch.hpp"
#include "actors/route_handles.hpp"
#include "actors/type_ids.hpp"
#include "api/bridge.hpp"
#include "api/groups.hpp"
#include "api/rights.hpp"
#include "node/member_registry.hpp"
#include "node/node_view.hpp"
#include "protocol/archive/restore_origin.hpp"
#include "schema/internal_topics.hpp"

#include <caf/actor_cast.hpp>
#include <caf/send.hpp>

#include <optional>
#include <set>

namespace pessoa::node {

using actors::leader_actor;
using actors::leader_has_ended;
using actors::partition_status;
using api::bridge;
using api::fetched_records;

namespace {

const error node_stops{ec::shutting_down, "the node is stopping"};

const error node_isolated{ec::leader_not_available,
                          "this node is cut off from the controller, so its metadata may be outdated"};
const error leader_cut_off{ec::not_leader,
                           "this node has no newer committed records, and is cut off from the "
                           "other nodes: one of them may lead the partition by now"};

// A client that has just connected may have found no other node, and has this long to read to the end.
constexpr duration new_connection_grace = std::chrono::seconds{1};

// Null when the budget is used up.
std::shared_ptr<void> reserve(byte_budget& replies, size_t bytes) {
  auto ticket = replies.try_acquire(bytes);
  return ticket ? std::make_shared<byte_budget::ticket>(std::move(*ticket)) : nullptr;
}

std::shared_ptr<const actors::replica_handle> hosted_replica(const actors::routing_snapshot& routes,
                                                             const partition_key& key) {
  const auto* route = routes.find_partition(key);
  return route != nullptr ? route->hosted : nullptr;
}

// Ends a parked fetch before its deadline when the caller has gone. It must not own the command: the responder in it answers
// when its last owner, the partition, drops it.
class fetch_watch {
public:
  fetch_watch(caf::strong_actor_ptr partition, const std::shared_ptr<actors::fetch_command>& command)
      : partition_(std::move(partition)), command_(command) {}
  fetch_watch(fetch_watch&&) noexcept = default;
  ~fetch_watch() {
    if (auto open = command_.lock())
      caf::anon_send(caf::actor_cast<caf::actor>(partition_),
                     std::make_shared<actors::fetch_abandoned>(actors::fetch_abandoned{std::move(open)}));
  }

  void answered() { command_.reset(); }

private:
  caf::strong_actor_ptr partition_;
  std::weak_ptr<actors::fetch_command> command_;
};

template <class Actor>
fetch_watch send_fetch(const actors::environment& env, const Actor& to,
                       std::shared_ptr<actors::fetch_command> command) {
  fetch_watch watch{caf::actor_cast<caf::strong_actor_ptr>(to), command};
  env.direct.send(to, std::move(command));
  return watch;
}

} // namespace

api::node_view front::view() const { return view_of(*node_.env); }

std::shared_ptr<void> front::reserve_reply(size_t bytes) { return reserve(*replies_, bytes); }

bool front::has_spare_reply_memory() const {
  const auto memory = node_.replies->now();
  return memory.used < memory.limit / 2;
}

// -- while this node is cut off from the others ---

bool front::cut_off(const topic_id& topic, partition_id index) const {
  auto now = routes();
  if (!now->links.isolated) return false;
  auto* route = now->find_partition({topic, index});
  return route != nullptr && now->cut_off(*route);
}

bool front::note_cut_off_request() {
  if (*redirect_ != api::redirect::none) return true;
  *redirect_ = api::redirect::omit_self;
  return false;
}

api::redirect front::take_redirect() {
  if (!routes()->links.isolated) *redirect_ = api::redirect::none;
  if (*redirect_ == api::redirect::none) return api::redirect::none;
  return std::exchange(*redirect_, api::redirect::disconnect);
}

kj::Promise<error> front::when_isolated() {
  return after(protocol::reachability_tracker::update_interval)
      .then([self = *this]() mutable -> kj::Promise<error> {
        if (self.node_.env == nullptr) return error{node_stops};
        if (self.routes()->links.isolated) return error{node_isolated};
        return self.when_isolated();
      });
}

// -- one partition ---

result<leader_actor> front::local_leader(const topic_id& topic, partition_id index) const {
  auto routes = node_.env->routes->load();
  auto* route = routes->find(topic);
  if (route == nullptr) return api::no_topic_with_id(topic);
  if (route->restore.refuses_consumers()) return api::still_restoring(*route);
  return local_leader(*route, index);
}

result<leader_actor> front::local_leader(const actors::topic_route& topic, partition_id index) const {
  if (topic.find(index) == nullptr)
    return error{ec::unknown_partition,
                 "topic '" + topic.name + "' has " + std::to_string(topic.partitions.size())
                     + " partitions, not one with the index " + std::to_string(index.value())};
  auto& partition = *topic.find(index);
  auto name = [&] { return topic.name + "[" + std::to_string(index.value()) + "]"; };
  // Checked before the state of the copy here: the leader's copy may be fine.
  if (partition.leader != node_id{-1} && partition.leader != node_.env->self)
    return error{ec::not_leader, name() + " is led by node " + std::to_string(partition.leader.value())};
  if (partition.offline)
    return error{partition.offline->code, name() + " is offline: " + partition.offline->message,
                 partition.offline->reason};
  if (partition.local == nullptr) return error{ec::leader_not_available, name() + " has no leader here yet"};
  return partition.local->actor;
}

const leader_actor* front::find_leader(const actors::routing_snapshot& routes,
                                       const partition_key& key) const {
  const auto* topic = routes.find(key.topic);
  if (topic == nullptr || topic->restore.refuses_consumers()) return nullptr;
  const auto* partition = topic->find(key.index);
  if (partition == nullptr || partition->offline || partition->local == nullptr) return nullptr;
  const bool is_elsewhere = partition->leader != node_id{-1} && partition->leader != node_.env->self;
  return is_elsewhere ? nullptr : &partition->local->actor;
}

void front::want_replica(const partition_key& key) {
  caf::anon_send(node_.broker, std::make_shared<actors::replica_wanted>(actors::replica_wanted{key}));
}

void front::send_batch(const actors::routing_snapshot& routes, const actors::topic_route& topic,
                       partition_id partition, std::shared_ptr<actors::produce_command> command) {
  auto leader = local_leader(topic, partition);
  if (routes.links.isolated)
    note_cut_off_request(); // the leader decides; this counts if the client then asks
  if (!leader && leader.error().code == ec::leader_not_available) want_replica({topic.id, partition});
  if (!leader) return command->reply->answer(leader.error());
  command->connection = connection_;
  outbox_->send(*leader, std::move(command));
}

void front::refuse_as_leader(const actors::topic_route& topic, partition_id partition, const error& why,
                             const actors::responder_ptr<protocol::produced>& reply) {
  const auto leader = local_leader(topic, partition);
  if (!leader) return reply->answer(leader.error());
  auto query = std::make_shared<actors::offset_query>();
  query->reply = actors::make_responder<actors::offset_answer>(
      [why, reply](const result<actors::offset_answer>& end) { reply->answer(end ? why : end.error()); });
  caf::anon_send(*leader, std::move(query));
}

kj::Promise<result<actors::fetched>> front::fetch(const topic_id& topic, partition_id partition,
                                                  std::shared_ptr<actors::fetch_command> command) {
  const auto* right = command->is_for_writer ? &api::rights::produce : &api::rights::fetch;
  if (auto allowed = api::permit(*this, *right, topic); !allowed)
    return result<actors::fetched>{allowed.error()};
  const auto leader = local_leader(topic, partition);
  const auto follower = !leader && leader.error().code == ec::not_leader && command->locality.in_rack
                            ? hosted_replica(*routes(), {topic, partition})
                            : nullptr;
  if (!leader && follower == nullptr) return result<actors::fetched>{leader.error()};
  // Waiting here for new records is in vain once the node is cut off.
  const bool may_redirect = command->bytes_min > 0 && time().now() - opened_ >= new_connection_grace;
  if (may_redirect && cut_off(topic, partition)) command->deadline = time().now();
  // A parked fetch holds no memory; its bytes are reserved before they are read.
  command->reserve = [replies = replies_](size_t bytes) { return reserve(*replies, bytes); };
  if (reader_ == 0 && node_.env->bucket != nullptr) reader_ = node_.env->bucket->blocks().new_reader();
  command->reader = reader_;
  auto made = bridge<actors::fetched>(loop_, leader_has_ended());
  command->reply = std::move(made.reply);
  auto watch = leader ? send_fetch(*node_.env, *leader, std::move(command))
                      : send_fetch(*node_.env, follower->actor, std::move(command));
  return kj::mv(made.promise)
      .then([this, watch = std::move(watch), may_redirect, right, topic,
             partition](result<actors::fetched> outcome) mutable -> result<actors::fetched> {
        watch.answered();
        PESSOA_CHECK(api::permit(*this, *right, topic)); // the rules may have changed while it was parked
        if (outcome && (!may_redirect || !outcome->batches.empty())) return outcome;
        if (!cut_off(topic, partition)) return outcome;
        note_cut_off_request();
        if (outcome) return leader_cut_off;
        return outcome;
      });
}

std::optional<actors::readable_offsets> front::readable_offsets(const partition_key& key) const {
  if (!api::permit(*this, api::rights::fetch, key.topic) || find_leader(*routes(), key) == nullptr)
    return std::nullopt;
  return node_.env->offsets_of_leaders.find(key);
}

kj::Promise<result<fetched_records>> front::fetch_records(const topic_id& topic, partition_id partition,
                                                          std::shared_ptr<actors::fetch_command> command,
                                                          const page_limits& limits) {
  auto decode = [replies = replies_, from = command->from,
                 limits](const actors::fetched& read) -> result<fetched_records> {
    PESSOA_TRY(auto page, read_record_page(without_aborted(read.batches, read.aborted), from, limits));
    auto charge = reserve(*replies, page.bytes);
    if (!charge) return error{ec::overloaded, "replies that are not sent yet fill the memory for replies"};
    return fetched_records{std::move(page),   read.high_watermark, read.log_start, std::move(charge),
                           read.stable_end(), read.downloading,    read.purged,    read.cleaned_by_all};
  };
  return fetch(topic, partition, std::move(command))
      .then([this, decode](result<actors::fetched> read) -> kj::Promise<result<fetched_records>> {
        if (!read) return result<fetched_records>{read.error()};
        if (node_.env == nullptr) return result<fetched_records>{node_stops};
        auto made = bridge<fetched_records>(loop_, {ec::shutting_down, "the node is stopping"});
        node_.env->reads->post(
            [decode, batches = std::move(*read), reply = made.reply] { reply->answer(decode(batches)); });
        return kj::mv(made.promise);
      });
}

kj::Promise<result<actors::offset_answer>> front::find_offset(const topic_id& topic, partition_id partition,
                                                              std::shared_ptr<actors::offset_query> query) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<actors::offset_answer>{leader.error()};
  using place = actors::offset_query::place;
  const bool needs_followers =
      query->at != place::start && query->at != place::local_start && query->at != place::uploaded;
  if (needs_followers && cut_off(topic, partition)) note_cut_off_request();
  auto made = bridge<actors::offset_answer>(loop_, leader_has_ended());
  query->reply = made.reply;
  caf::anon_send(*leader, std::move(query));
  return kj::mv(made.promise);
}

kj::Promise<result<protocol::epoch_end>> front::find_epoch_end(const topic_id& topic, partition_id partition,
                                                               std::shared_ptr<actors::epoch_query> query) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<protocol::epoch_end>{leader.error()};
  auto made = bridge<protocol::epoch_end>(loop_, leader_has_ended());
  query->reply = made.reply;
  const auto asked = query->epoch;
  caf::anon_send(*leader, std::move(query));
  const auto snapshot = routes();
  const auto* route = snapshot->find(topic);
  const auto index = static_cast<size_t>(partition.value());
  if (route == nullptr || index >= route->restore.archived.partitions.size()) return kj::mv(made.promise);
  return made.promise.then(
      [asked, origin = route->restore.archived.partitions[index]](result<protocol::epoch_end> found) {
        if (found) *found = protocol::with_restored_epochs(*found, asked, origin);
        return found;
      });
}

kj::Promise<result<index_answer>> front::send_index_query(const partition_key& key, index_request what,
                                                          instant deadline) {
  const auto leader = local_leader(key.topic, key.index);
  if (!leader) return result<index_answer>{leader.error()};
  if (cut_off(key.topic, key.index)) note_cut_off_request();
  auto made = bridge<index_answer>(loop_, leader_has_ended());
  node_.env->direct.send(*leader, std::make_shared<actors::index_query>(
                                      actors::index_query{std::move(what), deadline, std::move(made.reply)}));
  return kj::mv(made.promise);
}

kj::Promise<result<offset>> front::send_deletion(const topic_id& topic, partition_id partition,
                                                 offset before) {
  // Also during a restore, which moves the start of the log this way.
  auto snapshot = routes();
  auto* route = snapshot->find(topic);
  if (route == nullptr) return result<offset>{api::no_topic_with_id(topic)};
  auto leader = local_leader(*route, partition);
  if (!leader) return result<offset>{leader.error()};
  auto made = bridge<offset>(loop_, leader_has_ended());
  caf::anon_send(*leader, std::make_shared<actors::delete_records_command>(
                              actors::delete_records_command{before, made.reply}));
  return kj::mv(made.promise);
}

kj::Promise<result<partition_status>> front::status(const actors::partition_route& route, bool confirmed) {
  if (route.local == nullptr) {
    auto why = route.offline.value_or(error{ec::leader_not_available, "it has no leader here yet"});
    return result<partition_status>{std::move(why)};
  }
  auto made = bridge<partition_status>(loop_, leader_has_ended());
  caf::anon_send(route.local->actor,
                 std::make_shared<actors::status_query>(actors::status_query{made.reply, {}, confirmed}));
  return kj::mv(made.promise);
}

kj::Promise<result<partition_status>> front::copy_status(const actors::partition_route& route,
                                                         std::vector<offset> unread) {
  auto made = bridge<partition_status>(loop_, {ec::not_found, "this node has no replica of it any more"});
  caf::anon_send(route.hosted->actor,
                 std::make_shared<actors::status_query>(actors::status_query{made.reply, std::move(unread)}));
  return kj::mv(made.promise);
}

// The query takes the way of the settings, through the replica, so that it cannot overtake a hold.
kj::Promise<result<partition_status>> front::send_cut_query(const partition_key& key) {
  const auto snapshot = routes();
  const auto* topic = snapshot->find(key.topic);
  if (topic == nullptr) return result<partition_status>{api::no_topic_with_id(key.topic)};
  if (auto leader = local_leader(*topic, key.index); !leader) return result<partition_status>{leader.error()};
  auto made = bridge<partition_status>(loop_, leader_has_ended());
  caf::anon_send(topic->find(key.index)->hosted->actor,
                 std::make_shared<actors::status_query>(
                     actors::status_query{.reply = made.reply, .confirmed = true, .with_cut = true}));
  return kj::mv(made.promise);
}

kj::Promise<result<actors::verified_log>> front::verify_replica(const partition_key& key, offset from,
                                                                offset end) {
  using outcome = result<actors::verified_log>;
  auto snapshot = routes();
  auto* route = snapshot->find_partition(key);
  if (route != nullptr && route->offline) return outcome{*route->offline};
  if (route == nullptr || route->hosted == nullptr) return outcome{ec::not_found, "it is not open"};
  auto made = bridge<actors::verified_log>(loop_, {ec::not_found, "it was closed meanwhile"});
  caf::anon_send(route->hosted->actor,
                 std::make_shared<actors::verify_command>(actors::verify_command{from, end, 0, made.reply}));
  return kj::mv(made.promise);
}

kj::Promise<result<compaction_progress>> front::local_compaction_progress(const topic_id& topic) {
  auto made = bridge<compaction_progress>(loop_, node_stops);
  node_.env->reads->post(
      [env = node_.env, topic, reply = made.reply] { reply->answer(env->erasures->progress(topic)); });
  return kj::mv(made.promise);
}

kj::Promise<result<std::vector<persistence::lost_offsets>>>
front::send_loss_acceptance(const partition_key& key, const partition_origin& in_bucket) {
  auto made = bridge<std::vector<persistence::lost_offsets>>(loop_, node_stops);
  caf::anon_send(node_.broker, std::make_shared<actors::loss_acceptance>(
                                   actors::loss_acceptance{key, in_bucket, made.reply}));
  return kj::mv(made.promise);
}

// -- consumer groups ---

namespace {

// Requests of a member, whose order matters.
bool speaks_as_member(const protocol::group_request& request) {
  if (auto* commit = std::get_if<protocol::commit_offsets>(&request))
    return commit->generation >= 0 && !commit->transaction;
  return std::holds_alternative<protocol::join_group>(request)
         || std::holds_alternative<protocol::sync_group>(request)
         || std::holds_alternative<protocol::group_heartbeat>(request)
         || std::holds_alternative<protocol::consumer_group_heartbeat>(request);
}

const error not_coordinator{ec::not_leader, "the coordinator of this group is not here"};

// The partition that has the records of a group, when its coordinator is here.
struct group_place {
  partition_id index;
  leader_epoch epoch;
  actors::group_coordinator_actor coordinator;
  bool cut_off;
};
std::optional<group_place> place_of(const actors::routing_snapshot& routes, const std::string& group) {
  auto found = api::find_group_partition(routes, group);
  if (!found || found->route->coordinator == nullptr) return std::nullopt;
  auto& partition = *found->route;
  return group_place{found->key.index, partition.epoch, partition.coordinator->actor,
                     routes.cut_off(partition)};
}

} // namespace

void front::host_native_member(std::function<void()> on_rebalance) {
  members_ = std::make_shared<connection_members>(node_.members, std::move(on_rebalance));
}

void front::end_members() {
  if (members_ != nullptr) members_->end_all();
}

std::map<std::string, size_t> front::members_by_group() const { return node_.members->count_by_group(); }

kj::Promise<result<protocol::group_answer>> front::send_to_group(const std::string& group,
                                                                 protocol::group_request request) {
  using outcome = result<protocol::group_answer>;
  auto place = place_of(*node_.env->routes->load(), group);
  if (!place) return outcome{not_coordinator};
  // Heartbeats are answered from memory, and would keep members here while the next coordinator expires them.
  if (place->cut_off) {
    note_cut_off_request();
    return outcome{not_coordinator};
  }
  if (speaks_as_member(request)) {
    auto spoke_in = coordinated_->emplace(place->index, place->epoch).first->second;
    if (spoke_in != place->epoch)
      return outcome{
          error{ec::disconnected, "the groups of this client have had another coordinator meanwhile"}};
  }
  auto made = bridge<protocol::group_answer>(loop_, not_coordinator);
  auto command = std::make_shared<actors::group_command>();
  // Commits may come on a connection of their own, whose end does not matter.
  if (speaks_as_member(request) && !std::holds_alternative<protocol::commit_offsets>(request)) {
    if (members_ == nullptr) members_ = std::make_shared<connection_members>(node_.members);
    command->member = members_->actor_for(group);
    command->native = members_->are_native();
  }
  command->what = std::move(request);
  command->connection = connection_;
  command->reply = made.reply;
  caf::anon_send(place->coordinator, std::move(command));
  return kj::mv(made.promise);
}

std::unique_ptr<api::front> front::for_member(api::caller member) const {
  // Requests of an earlier membership must have a lower number, so the clock gives it.
  return std::make_unique<front>(node_, loop_, std::move(member), nullptr,
                                 static_cast<uint64_t>(time().now().time_since_epoch().count()));
}

kj::Promise<result<protocol::group_answer>> front::send_to_groups(partition_id partition,
                                                                  protocol::group_request request) {
  using outcome = result<protocol::group_answer>;
  auto routes = node_.env->routes->load();
  auto* topic = routes->find(offsets_topic);
  if (topic == nullptr || partition.value() < 0
      || static_cast<size_t>(partition.value()) >= topic->partitions.size())
    return outcome{
        error{ec::unknown_partition, "there is no such partition of " + std::string{offsets_topic}}};
  auto& coordinator = topic->partitions[static_cast<size_t>(partition.value())].coordinator;
  if (coordinator == nullptr) return outcome{not_coordinator};
  auto made = bridge<protocol::group_answer>(loop_, not_coordinator);
  auto command = std::make_shared<actors::group_command>();
  command->what = std::move(request);
  command->reply = made.reply;
  caf::anon_send(coordinator->actor, std::move(command));
  return kj::mv(made.promise);
}

kj::Promise<result<protocol::groups_listed>> front::groups_of(partition_id partition) {
  using listed = result<protocol::groups_listed>;
  return send_to_groups(partition, protocol::list_groups{})
      .then([](result<protocol::group_answer> done) -> listed {
        if (!done) return done.error();
        return std::get<protocol::groups_listed>(std::move(*done));
      });
}

// -- changes of the metadata ---

bool front::send_to_bucket(const std::shared_ptr<actors::bucket_command>& command) {
  if (!node_.bucket) return false;
  caf::anon_send(node_.bucket, command);
  return true;
}

kj::Promise<result<controller_outcome>> front::send_to_controller(controller_request request) {
  using outcome = result<controller_outcome>;
  auto made =
      bridge<controller_outcome>(loop_, {ec::unknown_result, "the controller ended before it answered"});
  // Leaders at other sites hear of new partitions later, and until then tell clients that there are none.
  const auto* alter = std::get_if<alter_topic_request>(&request);
  const bool adds_partitions =
      std::holds_alternative<create_topic_request>(request) || (alter != nullptr && alter->partitions != -1);
  const auto distance = node_.env != nullptr ? node_.env->round_trip : duration{0};
  if (adds_partitions && distance > duration{0})
    made.promise = made.promise.then([this, distance](outcome done) {
      return after(distance).then([done = std::move(done)] { return done; });
    });
  auto command = std::make_shared<actors::controller_command>();
  command->what = std::move(request);
  command->reply = made.reply;
  caf::anon_send(node_.controller, std::move(command));
  return kj::mv(made.promise).then([this](outcome done) -> kj::Promise<outcome> {
    if (!done) return kj::mv(done);
    return applied(done->index, api::wait_ms_max)
        .then([done = *done](result<metadata_index> index) -> outcome {
          if (!index)
            return error{ec::unknown_result, "it was decided, but not yet applied: " + index.error().message};
          return done;
        });
  });
}

kj::Promise<result<metadata_index>> front::applied(metadata_index index, uint32_t timeout_ms) {
  auto made = bridge<metadata_index>(loop_, node_stops);
  auto wait = std::make_shared<actors::index_wait>();
  wait->index = index;
  wait->deadline = deadline_in(timeout_ms);
  wait->reply = made.reply;
  caf::anon_send(node_.broker, std::move(wait));
  auto late = loop_.timer()
                  .afterDelay(std::min(timeout_ms, api::wait_ms_max) * kj::MILLISECONDS)
                  .then([index]() -> result<metadata_index> {
                    return error{ec::timed_out,
                                 "this node has not reached metadata index " + std::to_string(index.value())};
                  });
  return kj::mv(made.promise).exclusiveJoin(kj::mv(late));
}

kj::Promise<void> front::all_ready() {
  // Enough for thousands of new partitions, and shorter than the timeouts of clients.
  constexpr auto patience = 20 * kj::SECONDS;
  auto made = bridge<actors::ready_replicas>(loop_, node_stops);
  caf::anon_send(node_.broker, std::make_shared<actors::all_ready_wait>(actors::all_ready_wait{made.reply}));
  return kj::mv(made.promise).ignoreResult().exclusiveJoin(loop_.timer().afterDelay(patience));
}

kj::Promise<result<producer_id>> front::new_producer_id() {
  auto made = bridge<producer_id>(loop_, {ec::leader_not_available, "the node is stopping"});
  caf::anon_send(node_.gateway,
                 std::make_shared<actors::producer_id_request>(actors::producer_id_request{made.reply}));
  // Ids in stock are answered at once; more would have to come from the controller.
  return kj::mv(made.promise).exclusiveJoin(when_isolated().then([](error why) {
    return result<producer_id>{std::move(why)};
  }));
}

} // namespace pessoa::node

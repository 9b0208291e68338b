#include "node/front.hpp"

#include "actors/type_ids.hpp"
#include "node/bridge.hpp"
#include "node/member_registry.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/records/group_records.hpp"

#include <caf/send.hpp>

#include <iterator>
#include <optional>
#include <set>

namespace pessoa::node {

using actors::committed_change;
using actors::leader_actor;
using actors::partition_status;

namespace {

const error leader_ended{ec::not_leader, "the partition's leader has ended"};
const error node_stops{ec::shutting_down, "the node is stopping"};
const error groups_only{ec::denied, "only the coordinators of consumer groups change the records of "
                                        + std::string{offsets_topic}};

const error node_isolated{ec::leader_not_available,
                          "this node is cut off from the controller, so its metadata may be outdated"};
const error leader_cut_off{ec::not_leader,
                           "this node has no newer committed records, and is cut off from the "
                           "other nodes: one of them may lead the partition by now"};

// A client that has just connected may have found no other node, and has this long to read to the end.
constexpr duration new_connection_grace = std::chrono::seconds{1};

bool belongs_to_groups(const actors::routing_snapshot& routes, const topic_id& topic) {
  auto* found = routes.find(topic); // null: it was deleted a moment ago
  return found != nullptr && found->name == offsets_topic;
}

// Null when the budget is used up.
std::shared_ptr<void> reserve(byte_budget& replies, size_t bytes) {
  auto ticket = replies.try_acquire(bytes);
  return ticket ? std::make_shared<byte_budget::ticket>(std::move(*ticket)) : nullptr;
}

} // namespace

std::shared_ptr<void> front::reserve_reply(size_t bytes) { return reserve(*replies_, bytes); }

// -- while this node is cut off from the others ---

bool front::cut_off(const topic_id& topic, partition_id index) const {
  auto now = routes();
  if (!now->links.isolated) return false;
  auto* route = now->find(topic);
  auto at = static_cast<size_t>(index.value());
  return route != nullptr && at < route->partitions.size() && now->cut_off(route->partitions[at]);
}

bool front::note_cut_off_request() {
  if (*redirect_ != kafka::redirect::none) return true;
  *redirect_ = kafka::redirect::omit_self;
  return false;
}

kafka::redirect front::take_redirect() {
  if (!routes()->links.isolated) *redirect_ = kafka::redirect::none;
  if (*redirect_ == kafka::redirect::none) return kafka::redirect::none;
  return std::exchange(*redirect_, kafka::redirect::disconnect);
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
  return local_leader(routes->find(topic), topic, index);
}

result<leader_actor> front::local_leader(const actors::topic_route* route, const topic_id& topic,
                                         partition_id index) const {
  if (route == nullptr)
    return error{ec::unknown_topic_id, "there is no topic with the id " + to_string(topic)};
  if (index.value() < 0 || static_cast<size_t>(index.value()) >= route->partitions.size())
    return error{ec::unknown_partition,
                 "topic '" + route->name + "' has " + std::to_string(route->partitions.size())
                     + " partitions, not one with the index " + std::to_string(index.value())};
  auto& partition = route->partitions[static_cast<size_t>(index.value())];
  auto name = [&] { return route->name + "[" + std::to_string(index.value()) + "]"; };
  // Checked before the state of the copy here: the leader's copy may be fine.
  if (partition.leader != node_id{-1} && partition.leader != node_.env->self)
    return error{ec::not_leader, name() + " is led by node " + std::to_string(partition.leader.value())};
  if (partition.offline)
    return error{partition.offline->code, name() + " is offline: " + partition.offline->message};
  if (partition.local == nullptr) return error{ec::leader_not_available, name() + " has no leader here yet"};
  return partition.local;
}

void front::produce(const topic_id& topic, partition_id partition,
                    std::shared_ptr<actors::produce_command> command) {
  auto routes = node_.env->routes->load();
  auto* route = routes->find(topic);
  auto leader = local_leader(route, topic, partition);
  if (routes->links.isolated)
    note_cut_off_request(); // the leader decides; this counts if the client then asks
  if (!leader) return command->reply->answer(leader.error());
  if (route->name == offsets_topic) return command->reply->answer(groups_only);
  outbox_->send(*leader, std::move(command));
}

kj::Promise<result<protocol::produced>> front::store(const topic_id& topic, partition_id partition,
                                                     std::shared_ptr<actors::produce_command> command) {
  auto made = bridge<protocol::produced>(loop_, leader_ended);
  command->reply = kj::mv(made.reply);
  produce(topic, partition, std::move(command));
  return kj::mv(made.promise);
}

kj::Promise<result<actors::fetched>> front::fetch(const topic_id& topic, partition_id partition,
                                                  std::shared_ptr<actors::fetch_command> command) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<actors::fetched>{leader.error()};
  // Waiting here for new records is in vain once the node is cut off.
  const bool may_redirect = command->bytes_min > 0 && time().now() - opened_ >= new_connection_grace;
  if (may_redirect && cut_off(topic, partition)) command->deadline = time().now();
  // A parked fetch holds no memory; its bytes are reserved before they are read.
  command->reserve = [replies = replies_](size_t bytes) { return reserve(*replies, bytes); };
  auto made = bridge<actors::fetched>(loop_, leader_ended);
  command->reply = made.reply;
  // When the caller goes away, the parked fetch ends before its deadline. This must not own the command: the
  // responder in it answers when its last owner, the leader, drops it.
  auto answered = std::make_shared<bool>(false);
  auto watch = kj::defer([leader = *leader, sent = std::weak_ptr<actors::fetch_command>{command}, answered] {
    if (auto open = sent.lock(); open && !*answered)
      caf::anon_send(leader,
                     std::make_shared<actors::fetch_abandoned>(actors::fetch_abandoned{std::move(open)}));
  });
  node_.env->direct.send(*leader, std::move(command));
  return kj::mv(made.promise)
      .then([this, answered, may_redirect, topic,
             partition](result<actors::fetched> outcome) -> result<actors::fetched> {
        *answered = true;
        if (outcome && (!may_redirect || !outcome->batches.empty())) return outcome;
        if (!cut_off(topic, partition)) return outcome;
        note_cut_off_request();
        if (outcome) return leader_cut_off;
        return outcome;
      })
      .attach(kj::mv(watch));
}

kj::Promise<result<fetched_records>> front::fetch_records(const topic_id& topic, partition_id partition,
                                                          std::shared_ptr<actors::fetch_command> command,
                                                          const page_limits& limits) {
  auto decode = [replies = replies_, from = command->from,
                 limits](const actors::fetched& read) -> result<fetched_records> {
    PESSOA_TRY(auto page, read_record_page(read.batches, from, limits));
    auto charge = reserve(*replies, page.bytes);
    if (!charge) return error{ec::overloaded, "replies that are not sent yet fill the memory for replies"};
    return fetched_records{std::move(page), read.high_watermark, read.log_start, std::move(charge)};
  };
  return fetch(topic, partition, std::move(command))
      .then([this, decode](result<actors::fetched> read) -> kj::Promise<result<fetched_records>> {
        if (!read) return result<fetched_records>{read.error()};
        if (node_.env == nullptr) return result<fetched_records>{node_stops};
        auto made = bridge<fetched_records>(loop_, node_stops);
        node_.env->reads->post(
            [decode, batches = std::move(*read), reply = made.reply] { reply->answer(decode(batches)); });
        return kj::mv(made.promise);
      });
}

kj::Promise<result<actors::offset_answer>> front::find_offset(const topic_id& topic, partition_id partition,
                                                              std::shared_ptr<actors::offset_query> query) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<actors::offset_answer>{leader.error()};
  if (query->at != actors::offset_query::place::start && cut_off(topic, partition)) note_cut_off_request();
  auto made = bridge<actors::offset_answer>(loop_, leader_ended);
  query->reply = made.reply;
  caf::anon_send(*leader, std::move(query));
  return kj::mv(made.promise);
}

kj::Promise<result<protocol::epoch_end>> front::find_epoch_end(const topic_id& topic, partition_id partition,
                                                               std::shared_ptr<actors::epoch_query> query) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<protocol::epoch_end>{leader.error()};
  auto made = bridge<protocol::epoch_end>(loop_, leader_ended);
  query->reply = made.reply;
  caf::anon_send(*leader, std::move(query));
  return kj::mv(made.promise);
}

kj::Promise<result<offset>> front::delete_records(const topic_id& topic, partition_id partition,
                                                  offset before) {
  auto leader = local_leader(topic, partition);
  if (!leader) return result<offset>{leader.error()};
  if (belongs_to_groups(*routes(), topic)) return result<offset>{groups_only};
  auto made = bridge<offset>(loop_, leader_ended);
  caf::anon_send(*leader, std::make_shared<actors::delete_records_command>(
                              actors::delete_records_command{before, made.reply}));
  return kj::mv(made.promise);
}

kj::Promise<result<partition_status>> front::status(const actors::partition_route& route, bool confirmed) {
  if (route.local == nullptr) {
    auto why = route.offline.value_or(error{ec::leader_not_available, "it has no leader here yet"});
    return result<partition_status>{std::move(why)};
  }
  auto made = bridge<partition_status>(loop_, leader_ended);
  caf::anon_send(route.local,
                 std::make_shared<actors::status_query>(actors::status_query{made.reply, {}, confirmed}));
  return kj::mv(made.promise);
}

kj::Promise<result<partition_status>> front::copy_status(const actors::partition_route& route) {
  return copy_status(route, {});
}

kj::Promise<result<partition_status>> front::copy_status(const actors::partition_route& route,
                                                         std::vector<offset> unread) {
  auto made = bridge<partition_status>(loop_, {ec::not_found, "this node has no replica of it any more"});
  caf::anon_send(route.hosted,
                 std::make_shared<actors::status_query>(actors::status_query{made.reply, std::move(unread)}));
  return kj::mv(made.promise);
}

// -- consumer groups ---

namespace {

// Requests of a member, whose order matters.
bool speaks_as_member(const protocol::group_request& request) {
  if (auto* commit = std::get_if<protocol::commit_offsets>(&request)) return commit->generation >= 0;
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
  auto* topic = routes.find(offsets_topic);
  if (topic == nullptr) return std::nullopt;
  auto index = partition_of_key(as_bytes(group), static_cast<int32_t>(topic->partitions.size()));
  auto& partition = topic->partitions[static_cast<size_t>(index.value())];
  if (partition.coordinator == nullptr) return std::nullopt;
  return group_place{index, partition.epoch, partition.coordinator, routes.cut_off(partition)};
}

} // namespace

void front::host_native_member(std::function<void()> on_rebalance) {
  members_ = std::make_shared<connection_members>(node_.members, std::move(on_rebalance));
}

void front::end_members() {
  if (members_ != nullptr) members_->end_all();
}

kj::Promise<result<protocol::group_answer>> front::ask_group(const std::string& group,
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

kj::Promise<result<protocol::groups_listed>> front::groups_of(partition_id partition) {
  using listed = result<protocol::groups_listed>;
  auto routes = node_.env->routes->load();
  auto* topic = routes->find(offsets_topic);
  if (topic == nullptr || partition.value() < 0
      || static_cast<size_t>(partition.value()) >= topic->partitions.size())
    return listed{
        error{ec::unknown_partition, "there is no such partition of " + std::string{offsets_topic}}};
  auto& coordinator = topic->partitions[static_cast<size_t>(partition.value())].coordinator;
  if (coordinator == nullptr) return listed{not_coordinator};
  auto made = bridge<protocol::group_answer>(loop_, not_coordinator);
  auto command = std::make_shared<actors::group_command>();
  command->what = protocol::list_groups{};
  command->reply = made.reply;
  caf::anon_send(coordinator, std::move(command));
  return made.promise.then([](result<protocol::group_answer> done) -> listed {
    if (!done) return done.error();
    return std::get<protocol::groups_listed>(std::move(*done));
  });
}

kj::Promise<result<protocol::groups_listed>> front::list_groups() {
  using listed = result<protocol::groups_listed>;
  auto routes = node_.env->routes->load();
  auto* topic = routes->find(offsets_topic);
  auto count = topic != nullptr ? topic->partitions.size() : 0;
  auto all = kj::heapArrayBuilder<kj::Promise<listed>>(count);
  for (size_t i = 0; i < count; ++i)
    all.add(groups_of(partition_id{static_cast<int32_t>(i)}));
  return kj::joinPromises(all.finish()).then([](kj::Array<listed> lists) -> listed {
    protocol::groups_listed out;
    for (auto& list : lists) {
      if (!list && list.error().code == ec::not_leader) continue; // another node lists them
      if (!list) return list.error();
      std::move(list->groups.begin(), list->groups.end(), std::back_inserter(out.groups));
    }
    return out;
  });
}

// -- changes of the metadata ---

kj::Promise<result<committed_change>> front::change(controller_request what) {
  auto made =
      bridge<controller_outcome>(loop_, {ec::unknown_result, "the controller ended before it answered"});
  caf::anon_send(node_.controller, std::make_shared<actors::controller_command>(
                                       actors::controller_command{std::move(what), made.reply}));
  return kj::mv(made.promise)
      .then([self = *this](result<controller_outcome> done) mutable -> kj::Promise<result<committed_change>> {
        if (!done) return result<committed_change>{done.error()};
        return self.applied(done->index, wait_ms_max)
            .then([done = committed_change{done->index, done->topic}](
                      result<metadata_index> index) -> result<committed_change> {
              if (!index)
                return error{ec::unknown_result,
                             "it was decided, but not yet applied: " + index.error().message};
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
                  .afterDelay(std::min(timeout_ms, wait_ms_max) * kj::MILLISECONDS)
                  .then([index]() -> result<metadata_index> {
                    return error{ec::timed_out,
                                 "this node has not reached metadata index " + std::to_string(index.value())};
                  });
  return kj::mv(made.promise).exclusiveJoin(kj::mv(late));
}

kj::Promise<result<committed_change>> front::create_topic(protocol::create_topic_request request) {
  if (request.partitions == -1) request.partitions = node_.default_partitions;
  return change(std::move(request));
}

kj::Promise<result<committed_change>> front::alter_topic(protocol::alter_topic_request request) {
  return change(std::move(request));
}

kj::Promise<result<committed_change>> front::delete_topic(std::string name) {
  return change(delete_topic_request{std::move(name), std::nullopt});
}

kj::Promise<result<committed_change>> front::delete_topic(topic_id id) {
  return change(delete_topic_request{{}, id});
}

kj::Promise<result<metadata_index>> front::acknowledge_recovery() {
  // A controller of an earlier release does not know the request, and its cluster has neither.
  if (auto now = routes(); now->recovery.removed.empty() && now->losses.empty())
    return result<metadata_index>{ec::not_found,
                                  "this cluster was never recovered and reports no lost records, "
                                  "so there is nothing to acknowledge"};
  auto made = bridge<controller_outcome>(loop_, node_stops);
  auto command = std::make_shared<actors::controller_command>();
  command->what = acknowledge_recovery_request{};
  command->reply = made.reply;
  caf::anon_send(node_.controller, std::move(command));
  return kj::mv(made.promise)
      .then([this](result<controller_outcome> done) -> kj::Promise<result<metadata_index>> {
        if (!done) return result<metadata_index>{done.error()};
        return applied(done->index, wait_ms_max);
      });
}

kj::Promise<void> front::all_ready() {
  // Enough for thousands of new partitions, and shorter than the timeouts of clients.
  constexpr auto patience = 20 * kj::SECONDS;
  auto made = bridge<actors::ready_replicas>(loop_, node_stops);
  caf::anon_send(node_.broker, std::make_shared<actors::all_ready_wait>(actors::all_ready_wait{made.reply}));
  return kj::mv(made.promise).ignoreResult().exclusiveJoin(loop_.timer().afterDelay(patience));
}

// -- topics that are created by their first write ---

namespace {

struct creation {
  front to;
  std::set<std::string> names;
  instant deadline;
  creation_errors failed;
};

// One at a time: a request with thousands of names must not fill the controller's queue.
kj::Promise<void> create_next(std::shared_ptr<creation> state) {
  if (state->names.empty()) return kj::READY_NOW;
  if (state->to.time().now() >= state->deadline) {
    for (auto& name : state->names)
      state->failed.emplace(
          name, error{ec::timed_out, "topic '" + name + "' was not created: its turn did not come in time"});
    return kj::READY_NOW;
  }
  protocol::create_topic_request request;
  request.name = *state->names.begin();
  state->names.erase(state->names.begin());
  auto name = request.name;
  return state->to.create_topic(std::move(request))
      .then([state, name](result<committed_change> done) -> kj::Promise<void> {
        if (!done && done.error().code != ec::topic_exists) state->failed.emplace(name, done.error());
        return create_next(state);
      });
}

} // namespace

kj::Promise<creation_errors> front::create_topics(std::set<std::string> names, instant deadline) {
  auto state = std::make_shared<creation>(creation{*this, std::move(names), deadline, {}});
  return create_next(state).then([state] { return state->to.all_ready(); }).then([state] {
    return std::move(state->failed);
  });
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

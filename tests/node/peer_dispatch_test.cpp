// Which actor hears what another node says.
#include "actors/route_handles.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "node/peer/dispatch.hpp"
#include "schema/feature_level.hpp"
#include "tests/support/deterministic_system.hpp"

#include <caf/actor_cast.hpp>
#include <caf/event_based_actor.hpp>

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::actors;

namespace {

const partition_key key{topic_id{{1}}, partition_id{0}};

// The messages sent to other nodes.
struct kept_sends final : peer_sender {
  void send(node_id to, peer::message what) override { sent.emplace_back(to, std::move(what)); }
  void set_address(node_id, const std::string&) override {}
  std::vector<std::pair<node_id, peer::message>> sent;
};

struct listening : test::deterministic_system {
  routing_table routes;
  kept_sends sends;
  environment env;
  std::map<std::string, int> heard; // by who

  // An actor that only counts, in the place of a real one.
  template <class Actor>
  Actor ear(const std::string& name) {
    return caf::actor_cast<Actor>(sys.spawn([this, name](caf::event_based_actor* self) -> caf::behavior {
      self->set_default_handler([this, name](caf::scheduled_actor*, caf::message_view&) {
        ++heard[name];
        return caf::result<caf::message>{caf::make_message()};
      });
      return {[](caf::unit_t) {}};
    }));
  }

  node::peer_links_hooks hooks;

  listening() {
    env.routes = &routes;
    env.peers = &sends;
    hooks = node::dispatch_to(&env, ear<controller_actor>("controller"), ear<broker_actor>("broker"));
  }
  ~listening() { routes.clear(); }

  void publish(bool leads, bool hosts) {
    auto topic = std::make_shared<topic_route>();
    topic->id = key.topic;
    partition_route partition;
    if (leads) partition.local = make_handle<leader_handle>(ear<leader_actor>("leader"));
    if (hosts) partition.hosted = make_handle<replica_handle>(ear<replica_actor>("replica"));
    topic->partitions.push_back(std::move(partition));
    auto next = std::make_shared<routing_snapshot>();
    next->index = metadata_index{7};
    next->topics.insert_or_assign(key.topic, topic);
    next->nodes[node_id{2}].registration.directory = directory_id{{2}};
    routes.publish(next);
  }
  // The actors that got the message.
  std::map<std::string, int> say(peer::message what) {
    heard.clear();
    hooks.word(std::make_shared<peer_word>(peer_word{{node_id{2}, 5, 1}, std::move(what)}));
    run();
    return heard;
  }
};

using counts = std::map<std::string, int>;

} // namespace

TEST_CASE("peer dispatch: Raft and what is asked of the controller go to it", "[peer]") {
  listening l;
  CHECK(l.say(peer::raft_message{peer::take_over{}}) == counts{{"controller", 1}});
  CHECK(l.say(peer::ask_controller{}) == counts{{"controller", 1}});
  CHECK(l.say(peer::controller_answered{}) == counts{{"controller", 1}});
}

TEST_CASE("peer dispatch: a changed link is told to controller and broker", "[peer]") {
  listening l;
  l.hooks.changed({{node_id{2}, 5, 1}, {}, true, {}});
  l.run();
  CHECK(l.heard == counts{{"controller", 1}, {"broker", 1}});
  // A lost node is no message: only those that monitor its peer actor learn of it.
  l.hooks.changed({{node_id{2}, 5, 1}, {}, false, "connection refused"});
  l.run();
  CHECK(l.heard == counts{{"controller", 1}, {"broker", 1}});
}

TEST_CASE("peer dispatch: followers speak to the leader, and the leader to the replica", "[peer]") {
  listening l;
  l.publish(true, true);
  CHECK(l.say(peer::replica_fetch{key}) == counts{{"leader", 1}});
  CHECK(l.say(peer::replica_progress{key}) == counts{{"leader", 1}});
  CHECK(l.say(peer::replica_data{key}) == counts{{"replica", 1}});
  CHECK(l.say(peer::replica_diverged{key}) == counts{{"replica", 1}});
  CHECK(l.say(peer::replica_refused{key}) == counts{{"replica", 1}});
  CHECK(l.sends.sent.empty());
}

TEST_CASE("peer dispatch: a fetch for what is not led here is refused with the newest index", "[peer]") {
  listening l;
  l.publish(false, true);
  auto other = key;
  for (auto index : {0, 1, -1}) { // hosted, and never heard of
    l.sends.sent.clear();
    other.index = partition_id{index};
    CHECK(l.say(peer::replica_fetch{other, leader_epoch{3}, incarnation{4}}).empty());
    REQUIRE(l.sends.sent.size() == 1);
    CHECK(l.sends.sent[0].first == node_id{2});
    CHECK(l.sends.sent[0].second
          == peer::message{peer::replica_message{peer::replica_refused{other, leader_epoch{3}, incarnation{4},
                                                                       ec::not_leader, metadata_index{7}}}});
  }
  CHECK(l.say(peer::replica_progress{key}).empty());
  CHECK(l.sends.sent.size() == 1);
}

TEST_CASE("peer dispatch: the directory of a node is the one that it registered with", "[peer]") {
  listening l;
  CHECK_FALSE(l.hooks.directory_of(node_id{2}));
  l.publish(false, false);
  CHECK(l.hooks.directory_of(node_id{2}) == directory_id{{2}});
  CHECK_FALSE(l.hooks.directory_of(node_id{3}));
}

TEST_CASE("peer dispatch: an older node is judged by the stored log, until the routes have reached its end",
          "[peer]") {
  metadata_log stored;
  stored.records = {cluster_created{cluster_id{{1}}, ""}};
  for (const uint8_t id : {1, 2, 3}) {
    node_registered member;
    member.node = node_id{id};
    member.directory = directory_id{{id}};
    member.feature_level = id == 2 ? 4 : oldest_feature_level;
    stored.records.emplace_back(member);
  }
  stored.records.emplace_back(feature_level_raised{oldest_feature_level});
  node_marks marks;
  marks.lost = GENERATE(true, false);
  stored.records.emplace_back(node_marked{node_id{2}, marks});
  routing_table routes;
  environment env;
  env.self = node_id{1};
  env.routes = &routes;
  const auto refusal = node::older_peer_judge(stored, env).value();
  CHECK_THAT(refusal(node_id{2}).message, Catch::StartsWith("node 2 runs a release before 0.6"));
  CHECK((refusal(node_id{3}).code == ec::none) == marks.lost);

  auto later = std::make_shared<routing_snapshot>();
  later->index = metadata_index{std::ssize(stored.records)};
  later->feature_level = later->nodes[node_id{2}].registration.feature_level = oldest_feature_level;
  routes.publish(later);
  CHECK((refusal(node_id{2}).code == ec::none) == marks.lost);
}

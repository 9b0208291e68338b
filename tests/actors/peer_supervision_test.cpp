// The controller learns of a lost node through the `down` of its peer actor.
#include "actors/peer/peer.hpp"
#include "tests/actors/controller_cluster.hpp"

using namespace pessoa;
using namespace pessoa::actors;

namespace {

struct peer_fixture : cluster_fixture {
  partition_key key;
  int victim = 0; // leads the partition, but not the metadata log

  peer_fixture() {
    begin(3);
    create_topic_request request;
    request.name = "orders";
    request.partitions = 3;
    request.replicas = 3;
    auto made = ask(1, request);
    until([&] { return done(made); });
    REQUIRE(leader() == 1);
    key = {*made->front()->topic, partition_id{0}};
    while (partition_leader() == 1)
      key.index = partition_id{key.index.value() + 1};
    victim = partition_leader();
  }

  int partition_leader() { return at(1).told.find(key)->leader.value(); }
  bool victim_is_fenced() { return at(1).told.find_node(node_id{victim})->fenced; }

  // A new link from the controller's node to the victim, with an actor that the test can end.
  peer_actor relink() {
    auto actor = sys.spawn(remote_peer, &at(1).env);
    ++generation;
    caf::anon_send(at(1).controller,
                   std::make_shared<peer_linked>(peer_linked{actor, identity(victim), directory_of(victim)}));
    settle();
    return actor;
  }
};

} // namespace

TEST_CASE_METHOD(peer_fixture, "supervision: the end of a peer actor fences its node and elects a new leader",
                 "[actors][supervision]") {
  auto actor = relink();
  pass(seconds{2});
  REQUIRE(partition_leader() == victim);

  caf::anon_send_exit(actor, caf::exit_reason::kill);
  until([&] { return partition_leader() != victim; }, milliseconds{100});
  CHECK(victim_is_fenced());
  CHECK(partition_leader() > 0);
}

TEST_CASE_METHOD(peer_fixture,
                 "supervision: a late down of a peer actor does not count against its successor",
                 "[actors][supervision]") {
  auto earlier = relink();
  auto successor = relink();
  caf::anon_send(earlier, std::make_shared<link_lost>(link_lost{"connection refused"}));
  pass(seconds{2});
  CHECK_FALSE(victim_is_fenced());
  CHECK(partition_leader() == victim);

  caf::anon_send(successor, std::make_shared<link_lost>(link_lost{"connection refused"}));
  until([&] { return victim_is_fenced(); }, milliseconds{100});
}

TEST_CASE_METHOD(peer_fixture, "supervision: a peer actor exits with the reason of its link",
                 "[actors][supervision]") {
  auto actor = relink();
  std::string reason;
  actor->attach_functor([&](const caf::error& why) { reason = describe_peer_exit(why); });
  caf::anon_send(actor, std::make_shared<link_lost>(link_lost{"connection refused"}));
  settle();
  CHECK(reason == "connection refused");
}

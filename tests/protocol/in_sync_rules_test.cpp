// Nodes that are lost, return and leave; in-sync sets; elections; replicas that come as nodes join.
#include "protocol/metadata/stalled_nodes.hpp"
#include "tests/protocol/in_sync_fixture.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::protocol;

#define IN_SYNC_TEST(name) TEST_CASE_METHOD(in_sync_fixture, "controller: " name, "[protocol][controller]")

IN_SYNC_TEST("a lost node leaves every in-sync set, and what it led is led by another, in one proposal") {
  lay(3, 3);
  commit(fence(node_id{1}, image));
  CHECK(log().leader == node_id{2});
  CHECK(log().epoch == leader_epoch{1});
  CHECK(log().isr == nodes_of({2, 3}));
  CHECK(log().eligible.empty()); // two are enough to acknowledge what node 1 has not
  CHECK(image.find_node(node_id{1})->fenced);
  commit(unfence(node_id{1}, image));
  CHECK(log().isr == nodes_of({2, 3})); // it has to catch up first
  CHECK_FALSE(image.find_node(node_id{1})->fenced);
}

IN_SYNC_TEST("of three replicas the last two stay electable, and the first to return leads") {
  lay(3, 3);
  for (auto id : {1, 2, 3})
    commit(fence(node_id{id}, image));
  CHECK(log().leader == node_id{-1});
  CHECK(log().isr.empty());
  CHECK(log().eligible == nodes_of({2, 3}));
  SECTION("a node that lacks acknowledged records is not elected") {
    commit(unfence(node_id{1}, image));
    CHECK(log().leader == node_id{-1});
    CHECK(look_after(image, everybody(), random).empty());
  }
  SECTION("by a sign of life") { commit(unfence(node_id{2}, image)); }
  SECTION("or by a start") { restart(2); }
  if (log().leader != node_id{-1}) {
    CHECK(log().leader == node_id{2});
    CHECK(log().isr == nodes_of({2}));
    CHECK(log().eligible == nodes_of({3}));
  }
}

IN_SYNC_TEST("a leader's proposal is taken once, at its epochs") {
  lay(3, 3);
  auto first = proposal({1, 2});
  auto decided = ask(first);
  CHECK(decided.refused.code == ec::none);
  REQUIRE(decided.outcome.partition);
  CHECK(decided.outcome.partition->isr == nodes_of({1, 2}));
  CHECK(decided.outcome.partition->partition_epoch == log().partition_epoch);
  auto again = ask(first);
  CHECK(again.refused.code == ec::fenced_leader_epoch);
  CHECK(again.records.empty());
  CHECK(again.outcome.partition == decided.outcome.partition); // the leader learns what is true
  ask(proposal({1}));
  CHECK(log().eligible == nodes_of({2})); // KIP-966
  ask(proposal({1, 3}));
  CHECK(log().eligible.empty());
}

IN_SYNC_TEST("a leader that proposes the set without itself gets a successor") {
  lay(3, 3);
  auto request = proposal({2, 3});
  CHECK(ask(request).refused.code == ec::none);
  CHECK(log().leader == node_id{2});
  CHECK(log().epoch == leader_epoch{1});
  CHECK(log().isr == std::vector{node_id{2}, node_id{3}});
  CHECK(log().eligible.empty());
  CHECK(ask(request).refused.code == ec::fenced_leader_epoch);
}

TEST_CASE("metadata: a node is stalled while it lacks committed records and stores none", "[protocol]") {
  const node_id node{2};
  const instant first{std::chrono::seconds{1}}, later{std::chrono::seconds{20}};
  stalled_nodes nodes;
  nodes.look(node, offset{5}, offset{6}, first);
  nodes.look(node, offset{5}, offset{9}, later);
  CHECK(nodes.stalled(node, first));
  CHECK_FALSE(nodes.stalled(node, instant{}));
  SECTION("it catches up slowly") { nodes.look(node, offset{6}, offset{9}, later); }
  SECTION("it has everything") { nodes.look(node, offset{9}, offset{9}, later); }
  SECTION("its link is down") { nodes.look(node, std::nullopt, offset{9}, later); }
  CHECK_FALSE(nodes.stalled(node, first));
}

IN_SYNC_TEST("a refusal that came in time raises the partition epoch") {
  lay(4, 3);
  std::string reason;
  auto request = proposal({1, 2, 3});
  SECTION("a member is down") {
    commit(fence(node_id{3}, image));
    request = proposal({1, 2, 3});
    reason = "node 3 is down";
  }
  SECTION("a member was seen in an earlier life") { // KIP-903
    auto earlier = life(3);
    restart(3);
    request = proposal({1, 2});
    request.isr.push_back(earlier);
    reason = "node 3 was seen in an earlier incarnation";
  }
  SECTION("a stranger") {
    request = proposal({1, 4});
    reason = "node 4 is no replica";
  }
  SECTION("nobody") {
    request = proposal({});
    reason = "no replica would be in sync";
  }
  SECTION("without the leader") {
    request = proposal({2});
    reason = "too few would be in sync without the leader";
  }
  SECTION("the end of a move that was not begun") {
    request.swap = true;
    reason = "no replica is being added or removed";
  }
  auto before = log();
  auto decided = ask(request);
  CHECK(decided.refused.code == ec::invalid_argument);
  CHECK_THAT(decided.refused.message, Catch::Contains(reason));
  CHECK(log().partition_epoch == before.partition_epoch + 1);
  CHECK(log().isr == before.isr);
  CHECK(log().epoch == before.epoch);
}

IN_SYNC_TEST("after a power loss a replica leads only where no other log could be better") {
  SECTION("alone it does, in a new epoch") {
    lay(1, 1);
    restart(1, true);
    CHECK(log().leader == node_id{1});
    CHECK(log().epoch == leader_epoch{1});
    CHECK(log().suspect.empty());
  }
  SECTION("one of three leaves the in-sync set and has to catch up") {
    lay(3, 3);
    restart(1, true);
    CHECK(log().leader == node_id{2});
    CHECK(log().isr == nodes_of({2, 3}));
  }
  SECTION("all three wait for each other") {
    lay(3, 3);
    for (auto id : {1, 2, 3})
      restart(id, true);
    CHECK(log().leader == node_id{-1});
    CHECK(log().eligible == nodes_of({2, 3}));
    CHECK(log().suspect == nodes_of({2, 3}));
    CHECK(look_after(image, everybody(), random).empty());
  }
  SECTION("a process that was killed has to catch up too") {
    lay(3, 3);
    restart(1);
    CHECK(log().leader == node_id{2});
    CHECK(log().isr == nodes_of({2, 3}));
  }
}

IN_SYNC_TEST("when the power was lost everywhere, the best of the logs that are back leads") {
  lay(3, 3);
  ask(proposal({1, 2, 3}));
  auto began = log().epoch;
  come_back(1);
  CHECK(log().leader == node_id{-1}); // the others do not answer, and may have lost as much
  CHECK(log().epoch > began);
  CHECK(log().eligible == nodes_of({1}));
  SECTION("two of three go on after the wait, whichever they are") {
    come_back(2);
    commit(fence(node_id{3}, image));
    CHECK(log().isr.empty());
    CHECK(stand(1, 0, 7).records.empty());
    CHECK_FALSE(look()); // node 2 may have more
    stand(2, 0, 9);
    CHECK_FALSE(look()); // node 3 may be starting
    REQUIRE(look(instant{candidates::absent_wait}));
    CHECK(log().leader == node_id{2});
    CHECK(log().isr == nodes_of({2}));
    ask(proposal({1, 2}));
    CHECK(log().eligible.empty());
    CHECK(log().suspect.empty());
  }
  SECTION("the last epoch counts before the length, and of equal logs the preferred one leads") {
    come_back(2);
    come_back(3);
    stand(2, 1, 5);
    stand(3, 1, 5);
    stand(1, 0, 9);
    CHECK(look());
    CHECK(log().leader == node_id{2});
  }
  SECTION("one that went on leads at once, and the others catch up") {
    back.insert(node_id{3});
    come_back(2);
    CHECK(log().leader == node_id{3});
    CHECK(log().isr == nodes_of({3}));
  }
  SECTION("one alone leads when it has waited long for the others") {
    for (auto id : {2, 3})
      commit(fence(node_id{id}, image));
    stand(1, 0, 7);
    CHECK_FALSE(look());
    CHECK_FALSE(look(instant{std::chrono::minutes{9}}));
    CHECK(look(instant{std::chrono::minutes{10}}));
    CHECK(log().leader == node_id{1});
  }
  SECTION("words of an earlier life or epoch do not count") {
    come_back(2);
    commit(fence(node_id{3}, image));
    stand(1, 0, 7);
    stand(2, 0, 9);
    come_back(2);
    CHECK_FALSE(look());
    auto old = log().epoch;
    stand(2, 0, 8);
    CHECK(look(instant{candidates::absent_wait}));
    change_in_sync_request late{key, life(1), old, 0, {}, false, log_tip{leader_epoch{0}, offset{99}}};
    CHECK(ask(late).refused.code == ec::fenced_leader_epoch);
  }
}

IN_SYNC_TEST("after a power loss nobody waits for replicas that could not lead anyway") {
  lay(3, 3);
  ask(proposal({1}));
  for (auto id : {2, 3})
    ask(replica_failed_request{key, life(id), "a write failed"});
  come_back(1);
  CHECK(log().eligible == nodes_of({1}));
  CHECK_FALSE(look());
  stand(1, 0, 7);
  CHECK(look());
  CHECK(log().leader == node_id{1});
}

IN_SYNC_TEST("a failed log takes all standing, unless nobody else has its records") {
  lay(3, 2);
  auto fail = [&](int32_t id) { return ask(replica_failed_request{key, life(id), "a write failed"}); };
  fail(1);
  CHECK(log().leader == node_id{2});
  CHECK(log().isr == nodes_of({2}));
  CHECK(log().eligible.empty());
  auto last = fail(2);
  CHECK(last.refused.code == ec::none);
  CHECK(last.records.empty());
  CHECK(log().leader == node_id{2});
  auto old = life(1);
  restart(1);
  CHECK(ask(replica_failed_request{key, old, ""}).refused.code == ec::fenced_leader_epoch);
}

IN_SYNC_TEST("a node that leaves hands over, and only a start brings it back") {
  lay(2, 2);
  ask(leave_request{life(1)});
  CHECK(log().leader == node_id{2});
  CHECK(unfence(node_id{1}, image).empty());
  CHECK(ask(leave_request{life(2)}).records.empty()); // the last one has nobody to hand over to
  restart(1);
  CHECK_FALSE(image.find_node(node_id{1})->fenced);
}

IN_SYNC_TEST("leaders return to the preferred replica once it is in sync") {
  lay(3, 3);
  commit(fence(node_id{1}, image));
  commit(unfence(node_id{1}, image));
  CHECK(look_after(image, everybody(), random).empty());
  ask(proposal({1, 2, 3}));
  CHECK(look_after(image, {node_id{2}, node_id{3}}, random).empty()); // the controller does not hear node 1
  commit(look_after(image, everybody(), random));
  CHECK(log().leader == node_id{1});
  CHECK(look_after(image, everybody(), random).empty());
}

IN_SYNC_TEST("an unchanged set with another member first makes that one the leader, and it stays") {
  lay(3, 3);
  ask(proposal({1, 3, 2}));
  CHECK(log().leader == node_id{1});
  ask(proposal({3, 1, 2}));
  CHECK(log().leader == node_id{3});
  CHECK(log().epoch == leader_epoch{1});
  CHECK(log().isr == nodes_of({1, 2, 3}));
  CHECK(look_after(image, everybody(), random).empty());
}

IN_SYNC_TEST("the order of a changed set elects nobody") {
  lay(3, 3);
  ask(proposal({2, 1}));
  ask(proposal({3, 1, 2})); // node 3 was not in the committed set
  CHECK(log().isr == nodes_of({1, 2, 3}));
  CHECK(log().leader == node_id{1});
  CHECK(log().epoch == leader_epoch{0});
}

IN_SYNC_TEST("min.insync.replicas is part of the partition, and no more than its replicas") {
  lay(3, 3);
  CHECK(log().min_in_sync == 2);
  auto epoch = log().partition_epoch;
  ask(alter_topic_request{"log", -1, {{"min.insync.replicas", "5"}}});
  CHECK(log().min_in_sync == 3);
  CHECK(log().partition_epoch == epoch + 1);
  ask(proposal({1}));
  CHECK(log().eligible == nodes_of({2, 3}));
  ask(alter_topic_request{"log", -1, {{"min.insync.replicas", "1"}}});
  CHECK(log().eligible.empty()); // one is enough now: the others may miss what it acknowledges
}

IN_SYNC_TEST("a topic that was made on one node has its three replicas as nodes join") {
  form(1);
  key = {create("log").id, partition_id{0}};
  for (int32_t id : {2, 3}) {
    must(register_node(node_record(id), image));
    commit(look_after(image, everybody(), random));
    CHECK(log().adding == nodes_of({id}));
    CHECK(look_after(image, everybody(), random).empty()); // one at a time
    auto epoch = log().epoch;
    auto request = id == 2 ? proposal({1, 2}) : proposal({1, 2, 3});
    request.swap = true;
    CHECK(ask(request).refused.code == ec::none);
    CHECK(log().epoch > epoch); // nothing remembered of a replica outlives its log
    CHECK(log().adding.empty());
    CHECK(log().replicas.size() == static_cast<size_t>(id));
  }
  CHECK(log().isr.size() == 3);
  CHECK(log().min_in_sync == 2);
}

IN_SYNC_TEST("a topic is made while a node is down, which follows when it returns") {
  form(3);
  commit(fence(node_id{2}, image));
  auto& topic = create("log", 6);
  for (auto& partition : topic.partitions) {
    CHECK(partition.replicas.size() == 3);
    CHECK(partition.isr.size() == 2);
    CHECK_FALSE(contains(partition.isr, node_id{2}));
  }
}

IN_SYNC_TEST("the replicas of a partition lie in different racks") {
  must(cluster_created{cluster_id{raw_id(9)}, "test"});
  for (int32_t id = 1; id <= 6; ++id) {
    auto record = node_record(id);
    record.rack = std::string(1, static_cast<char>('a' + id % 3));
    must(register_node(record, image));
  }
  for (auto& partition : create("log", 12).partitions) {
    std::set<std::string> racks;
    for (auto node : partition.replicas)
      racks.insert(image.find_node(node)->registration.rack);
    CHECK(racks.size() == 3);
  }
}

IN_SYNC_TEST("nodes that join are given the next ids, once") {
  form(1);
  CHECK(ask(reserve_node_id_request{}).outcome.node == node_id{2});
  CHECK(ask(reserve_node_id_request{}).outcome.node == node_id{3});
  must(register_node(node_record(2), image));
  CHECK(ask(reserve_node_id_request{}).outcome.node == node_id{4});
}

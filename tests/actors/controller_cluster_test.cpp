// Several controllers: one leads, the others follow, and any takes requests.
#include "tests/actors/controller_cluster.hpp"

using namespace pessoa;
using namespace pessoa::actors;

CLUSTER_TEST("two nodes have one voter, three have three") {
  begin(2);
  pass(seconds{3});
  CHECK(leader() == 1);
  CHECK(at(1).told.voters().voters.empty());
  start(3);
  auto entered = enter(3);
  until([&] { return done(entered) && at(3).told.voters().voters.size() == 3; });
  pass(seconds{1});
  CHECK(at(2).told.voters().leaving.empty());
  check_all_equal();
}

CLUSTER_TEST("any node takes a change, and a killed leader is replaced in tens of milliseconds") {
  begin(3);
  auto made = create(2, "orders");
  until([&] { return done(made); }, milliseconds{100});
  CHECK(made->front()->topic.has_value());
  CHECK(at(3).told.find("orders") != nullptr);

  crash(1);
  CHECK(until([&] { return leader() != 0; }) <= milliseconds{50});
  until([&] { return at(3).told.find_node(node_id{1})->fenced; }, milliseconds{100});
  auto later = create(3, "invoices");
  until([&] { return done(later); }, milliseconds{100});
  CHECK(create(2, "orders")->front().error().code == ec::topic_exists);

  start(1);
  auto back = enter(1);
  until([&] { return done(back); });
  pass(milliseconds{200});
  CHECK(at(1).told.find("invoices") != nullptr);
  CHECK_FALSE(at(1).told.find_node(node_id{1})->fenced);
  check_all_equal();
}

CLUSTER_TEST("all are killed at once and serve again by themselves") {
  begin(3);
  auto made = create(3, "orders");
  until([&] { return done(made); });
  for (int id : {1, 2, 3})
    kill(id);
  for (int id : {1, 2, 3})
    start(id);
  auto entered = enter(2); // waits for a leader
  CHECK(until([&] { return done(entered); }) <= protocol::raft_settings{}.election_max + milliseconds{100});
  CHECK(at(2).told.find("orders") != nullptr);
  // A node that is connected and not yet registered gets a moment.
  int late = leader() == 1 ? 3 : 1;
  pass(milliseconds{300});
  CHECK_FALSE(at(2).told.find_node(node_id{late})->fenced);
  auto third = enter(4 - late);
  until([&] { return done(third); });
  pass(seconds{2});
  CHECK(at(2).told.find_node(node_id{late})->fenced);
  CHECK_FALSE(at(2).told.find_node(node_id{4 - late})->fenced);
}

CLUSTER_TEST("without a majority a change waits, and is refused after ten seconds") {
  begin(3);
  crash(1);
  crash(2);
  pass(seconds{1});
  CHECK(leader() == 0);
  auto refused = create(3, "orders");
  pass(seconds{9});
  CHECK(refused->empty());
  pass(seconds{2});
  REQUIRE(refused->size() == 1);
  CHECK(refused->front().error().code == ec::leader_not_available);
  auto waits = create(3, "invoices");
  start(2);
  until([&] { return done(waits); }, seconds{2});
}

CLUSTER_TEST("a node that is silent is fenced, and is back with its link") {
  begin(3);
  set_cut(1, 3, true);
  until([&] { return at(2).told.find_node(node_id{3})->fenced; }, milliseconds{100});
  set_cut(1, 3, false);
  until([&] { return !at(2).told.find_node(node_id{3})->fenced; }, milliseconds{100});
  CHECK(leader() == 1);
}

CLUSTER_TEST("a node that returns is let into many in-sync sets at once") {
  begin(3);
  create_topic_request wanted;
  wanted.name = "orders";
  wanted.partitions = 200;
  auto made = ask(1, wanted);
  until([&] { return done(made); });
  crash(3);
  until([&] { return at(2).told.find_node(node_id{3})->fenced; });
  start(3);
  auto back = enter(3);
  until([&] { return done(back); });
  pass(milliseconds{100});

  auto image = at(2).told; // as the leaders know it, all at the same moment
  auto& topic = *image.find("orders");
  auto life_of = [&](node_id node) { return member_life{node, image.find_node(node)->life}; };
  constexpr size_t late = 7; // its leader has not heard of the last change yet
  std::vector<answers<controller_outcome>> told;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    auto& state = topic.partitions[i];
    REQUIRE(state.isr.size() == 2);
    change_in_sync_request change;
    change.key = {topic.id, partition_id{static_cast<int32_t>(i)}};
    change.leader = life_of(state.leader);
    change.epoch = state.epoch;
    change.partition_epoch = state.partition_epoch - (i == late ? 1 : 0);
    for (auto node : state.replicas)
      change.isr.push_back(life_of(node));
    told.push_back(post(2, change));
  }
  pass(milliseconds{100});
  for (size_t i = 0; i < told.size(); ++i) {
    INFO("partition " << i);
    REQUIRE(told[i]->size() == 1);
    CHECK(told[i]->front().ok() == (i != late));
    CHECK(at(1).told.find("orders")->partitions[i].isr.size() == (i == late ? 2 : 3));
  }
  check_all_equal();
}

CLUSTER_TEST("reports about many partitions share a few commits") {
  begin(3);
  create_topic_request wanted;
  wanted.name = "orders";
  wanted.partitions = 200;
  const auto made = ask(1, wanted);
  until([&] { return done(made); });
  const auto topic = at(1).told.find("orders")->id;
  const member_life damaged{node_id{3}, at(1).told.find_node(node_id{3})->life};
  const member_life earlier{node_id{3}, damaged.life - 1};

  const auto repeats = GENERATE(1, 2);
  const auto has_refusals = GENERATE(false, true);
  std::vector<answers<controller_outcome>> accepted;
  std::vector<answers<controller_outcome>> refused;
  for (int32_t i = 0; i < wanted.partitions; ++i) {
    const partition_key key{topic, partition_id{i}};
    if (has_refusals && i % 2 == 1)
      refused.push_back(post(3, replica_failed_request{key, earlier, "damaged"}));
    for (int repeat = 0; repeat < repeats; ++repeat)
      accepted.push_back(post(3, replica_failed_request{key, damaged, "damaged"}));
  }
  pass(milliseconds{100});

  std::set<metadata_index> commits;
  for (const auto& answer : accepted) {
    REQUIRE(answer->size() == 1);
    commits.insert(answer->front().value().index);
  }
  CHECK(commits.size() <= 4);
  for (const auto& answer : refused) {
    REQUIRE(answer->size() == 1);
    CHECK(answer->front().error().code == ec::fenced_leader_epoch);
  }
  for (const auto& partition : at(1).told.find("orders")->partitions) {
    CHECK(std::ranges::is_permutation(partition.isr, std::vector{node_id{1}, node_id{2}}));
    CHECK(partition.epoch >= leader_epoch{repeats});
  }
  check_all_equal();
}

CLUSTER_TEST("what was asked over a link that broke is in doubt, unless it may be asked again") {
  begin(3);
  cut.insert({1, 2}); // nobody has noticed
  auto doubtful = create(2, "orders");
  auto repeated = ask(2, reserve_node_id_request{});
  CHECK(doubtful->empty());
  set_cut(1, 2, true);
  REQUIRE(doubtful->size() == 1);
  CHECK(doubtful->front().error().code == ec::unknown_result);
  CHECK(repeated->empty());
  set_cut(1, 2, false);
  until([&] { return done(repeated); }, seconds{1});
  CHECK(repeated->front()->node >= node_id{4});
}

CLUSTER_TEST("a leader that stops hands over first") {
  begin(3);
  auto [stopped, reply] = listen<bool>();
  caf::anon_send(at(1).controller, std::make_shared<controller_stop>(controller_stop{reply}));
  settle();
  CHECK(until([&] { return stopped->size() == 1; }) <= milliseconds{20});
  CHECK(stopped->front().ok());
  CHECK(at(2).env.metadata_leader.load() != node_id{1});
  kill(1);
  auto made = create(3, "orders");
  until([&] { return done(made); }, milliseconds{100});
}

// failures C4, C7: what a cut-off leader wrote and nobody else has is cut from its log, and nobody ever heard of it.
CLUSTER_TEST("a change that only a cut-off leader has does not happen") {
  begin(3);
  set_cut(1, 2, true);
  cut.insert({1, 3});
  auto lost = create(1, "orders");
  CHECK(lost->empty());
  set_cut(1, 3, true);
  until([&] { return leader() == 2 || leader() == 3; }, seconds{2});
  auto other = create(2, "invoices");
  until([&] { return done(other); }, milliseconds{100});
  set_cut(1, 2, false);
  set_cut(1, 3, false);
  // Node 1 learns that it was not committed, and asks the new leader.
  until([&] { return done(lost); }, seconds{1});
  pass(milliseconds{100});
  CHECK(at(3).told.find("orders") != nullptr);
  check_all_equal();
}

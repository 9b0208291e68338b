// The controller's decisions. Each is applied to the image, so that a promise broken there fails here.
#include "schema/feature_level.hpp"
#include "schema/limits.hpp"
#include "tests/protocol/metadata_fixture.hpp"

#include <set>

using namespace pessoa;
using namespace pessoa::protocol;

#define RULES_TEST(name) TEST_CASE_METHOD(metadata_fixture, "controller: " name, "[protocol][controller]")

namespace {

ec code_of(const result<metadata_records>& out) { return out.ok() ? ec::none : out.error().code; }

} // namespace

RULES_TEST("a topic has one partition and as many replicas as there are nodes, up to three") {
  auto nodes = GENERATE(1, 2, 3, 5);
  form(nodes);
  auto& topic = create("log");
  CHECK(topic.partitions.size() == 1);
  CHECK(topic.partitions[0].replicas.size() == static_cast<size_t>(std::min(3, nodes)));
  CHECK(topic.partitions[0].leader == topic.partitions[0].replicas[0]);
  CHECK(topic.partitions[0].epoch == leader_epoch{0});
  CHECK(topic.wanted_replicas == 3); // raised as nodes join
}

RULES_TEST("a node holds so many partitions and no more, and their fence is two records") {
  form(1);
  const auto most = partitions_per_topic_max;
  create("last", most - 1);
  while (image.load(node_id{1}).replicas + 1 < partitions_per_node_max)
    for (const auto made =
             create_topic({"t" + std::to_string(image.topics().size()), most, -1, {}}, image, random);
         const auto& record : made.value())
      REQUIRE(take(record).ok());
  const auto refused = create_topic({"c", 2, -1, {}}, image, random);
  REQUIRE(code_of(refused) == ec::invalid_partitions);
  CHECK_THAT(refused.error().message,
             Catch::Contains("119999") && Catch::Contains("120000") && Catch::Contains("delete topics"));
  create("c", 1);
  CHECK(code_of(alter_topic({"last", most, {}}, image)) == ec::invalid_partitions);
  const auto records = fence(node_id{1}, image);
  CHECK(records.size() == 2);
  CHECK(count_changed_partitions(records) == partitions_per_node_max);
}

RULES_TEST("an explicit factor is wanted as it is, and refused above the number of nodes, with that number") {
  form(2);
  CHECK(create("one", 1, 1).wanted_replicas == 1);
  CHECK(create("two", 1, 2).wanted_replicas == 2);
  auto refused = create_topic({"three", 1, 3, {}}, image, random);
  CHECK(code_of(refused) == ec::invalid_replication_factor);
  CHECK(refused.error().message == "3 replicas are asked for, and the cluster has 2 nodes");
  CHECK(code_of(create_topic({"t", 1, 0, {}}, image, random)) == ec::invalid_replication_factor);
  CHECK(code_of(create_topic({"t", 1, -2, {}}, image, random)) == ec::invalid_replication_factor);
  CHECK(code_of(create_topic({"t", 1, INT32_MAX, {}}, image, random)) == ec::invalid_replication_factor);
}

RULES_TEST("on one node the refusal says so in the singular") {
  form(1);
  CHECK(create_topic({"t", 1, 3, {}}, image, random).error().message
        == "3 replicas are asked for, and the cluster has 1 node");
}

RULES_TEST("names, existence and bounds are checked before anything is decided") {
  form();
  create("log");
  CHECK(code_of(create_topic({"log", 1, -1, {}}, image, random)) == ec::topic_exists);
  for (auto name : {"", ".", "..", "a b", "a/b", "\xff"}) {
    CHECK(code_of(create_topic({name, 1, -1, {}}, image, random)) == ec::invalid_topic_name);
  }
  CHECK(code_of(create_topic({std::string(250, 'x'), 1, -1, {}}, image, random)) == ec::invalid_topic_name);
  for (auto count : {0, -2, 10'001, INT32_MAX, INT32_MIN}) {
    CHECK(code_of(create_topic({"t", count, -1, {}}, image, random)) == ec::invalid_partitions);
  }
  CHECK(create("most", 10'000).partitions.size() == 10'000);
  CHECK(code_of(create_topic({"t", 1, -1, {{"retention", "1"}}}, image, random)) == ec::invalid_config);
  CHECK(code_of(create_topic({"t", 1, -1, {{"retention.ms", "soon"}}}, image, random)) == ec::invalid_config);
}

RULES_TEST("without a node there is nowhere to put a topic") {
  must(cluster_created{cluster_id{raw_id(9)}, "test"});
  CHECK(code_of(create_topic({"log", 1, -1, {}}, image, random)) == ec::not_enough_replicas);
}

RULES_TEST("settings are kept as they are shown") {
  form();
  must(create_topic({"log", 1, -1, {{"retention.ms", " +0050 "}}}, image, random));
  CHECK(image.find("log")->config == std::map<std::string, std::string>{{"retention.ms", "50"}});
  CHECK(image.find("log")->settings.retention_ms == 50);
}

RULES_TEST("leaders and replicas are spread evenly, and a lost leader's load falls on all others") {
  form(5);
  auto& topic = create("log", 100);
  std::map<node_id, int> leads, holds;
  std::map<node_id, std::set<node_id>> seconds;
  for (auto& partition : topic.partitions) {
    ++leads[partition.leader];
    seconds[partition.leader].insert(partition.replicas[1]);
    for (auto node : partition.replicas)
      ++holds[node];
    CHECK(std::set<node_id>(partition.replicas.begin(), partition.replicas.end()).size() == 3);
  }
  for (auto& [node, count] : leads)
    CHECK(count == 20);
  for (auto& [node, count] : holds)
    CHECK(count == 60);
  for (auto& [node, others] : seconds)
    CHECK(others.size() == 4);
}

RULES_TEST("topics of one partition do not all begin on the same node") {
  form(3);
  std::set<node_id> leaders;
  for (int i = 0; i < 30; ++i)
    leaders.insert(create("t" + std::to_string(i)).partitions[0].leader);
  CHECK(leaders.size() == 3);
  CHECK(image.topics().size() == 30); // thirty different ids
}

RULES_TEST("the same seed decides the same") {
  form(3);
  seeded_random a{7}, b{7};
  create_topic_request request{"log", 10, -1, {}};
  CHECK(*create_topic(request, image, a) == *create_topic(request, image, b));
}

RULES_TEST("altering merges settings, and an empty value goes back to the default") {
  form();
  must(feature_level_raised{level_with_safe_defaults});
  must(create_topic({"log", 1, -1, {{"retention.ms", "50"}}}, image, random));
  must(alter_topic({"log", -1, {{"segment.bytes", "2000000"}}}, image));
  CHECK(image.find("log")->settings.retention_ms == 50);
  CHECK(image.find("log")->settings.segment_bytes == 2'000'000);
  must(alter_topic({"log", -1, {{"retention.ms", ""}}}, image));
  CHECK(image.find("log")->settings.retention_ms == topic_config{}.retention_ms);
  CHECK(image.find("log")->config == std::map<std::string, std::string>{{"segment.bytes", "2000000"}});
  CHECK(code_of(alter_topic({"log", -1, {{"retention.msx", ""}}}, image)) == ec::invalid_config);
  CHECK(code_of(alter_topic({"log", -1, {{"retention.ms", "x"}}}, image)) == ec::invalid_config);
  CHECK(code_of(alter_topic({"nolog", -1, {}}, image)) == ec::unknown_topic);
}

RULES_TEST("settings that are replaced leave no other behind") {
  form();
  must(feature_level_raised{level_with_safe_defaults});
  must(create_topic({"log", 1, -1, {{"retention.ms", "50"}, {"segment.ms", "7000"}}}, image, random));
  must(alter_topic({"log", -1, {{"segment.bytes", "2000000"}, {"segment.ms", "7000"}}, true}, image));
  CHECK(image.find("log")->config
        == std::map<std::string, std::string>{{"segment.bytes", "2000000"}, {"segment.ms", "7000"}});
  CHECK(image.find("log")->settings.retention_ms == topic_config{}.retention_ms);
  must(alter_topic({"log", -1, {}, true}, image));
  CHECK(image.find("log")->config.empty());
}

RULES_TEST("the topic of committed offsets keeps its number of partitions") {
  form();
  create("__consumer_offsets", 8);
  CHECK(code_of(alter_topic({"__consumer_offsets", 9, {}}, image)) == ec::invalid_partitions);
  CHECK(alter_topic({"__consumer_offsets", 8, {}}, image)->empty());
}

RULES_TEST("what is true already needs no record") {
  form();
  must(create_topic({"log", 3, -1, {{"retention.ms", "50"}}}, image, random));
  CHECK(alter_topic({"log", 3, {{"retention.ms", "050"}, {"segment.ms", ""}}}, image)->empty());
}

RULES_TEST("partitions are added, never removed") {
  form(3);
  create("log", 4);
  auto before = image.find("log")->partitions;
  auto fewer = alter_topic({"log", 3, {}}, image);
  CHECK(code_of(fewer) == ec::invalid_partitions);
  CHECK(fewer.error().message == "topic 'log' has 4 partitions, more than the 3 asked for");
  CHECK(code_of(alter_topic({"log", 10'001, {}}, image)) == ec::invalid_partitions);
  CHECK(code_of(alter_topic({"log", 0, {}}, image)) == ec::invalid_partitions);
  must(alter_topic({"log", 9, {{"retention.ms", "1"}}}, image));
  auto& after = image.find("log")->partitions;
  REQUIRE(after.size() == 9);
  CHECK(std::equal(before.begin(), before.end(), after.begin()));
  std::map<node_id, int> leads;
  for (auto& partition : after)
    ++leads[partition.leader];
  for (auto& [node, count] : leads)
    CHECK(count <= 4);
  CHECK(leads.size() == 3);
}

RULES_TEST("a refused change of partitions changes no setting either") {
  form();
  create("log", 4);
  CHECK(code_of(alter_topic({"log", 1, {{"retention.ms", "1"}}}, image)) == ec::invalid_partitions);
}

RULES_TEST("deletion is an explicit record") { // failures C9
  form();
  auto id = create("log").id;
  auto records = delete_topic("log", image);
  REQUIRE(records.ok());
  CHECK(*records == metadata_records{topic_deleted{id}});
  must(records);
  CHECK(code_of(delete_topic("log", image)) == ec::unknown_topic);
}

RULES_TEST("a topic that is created again begins above the leader epochs of the deleted one") {
  form(3);
  create("log", 3);
  must(register_node(node_record(2), image));
  auto last = no_epoch;
  for (const auto& partition : image.find("log")->partitions)
    last = std::max(last, partition.epoch);
  REQUIRE(last > leader_epoch{0});
  must(delete_topic("log", image));
  if (GENERATE(false, true)) image = metadata_image::restored(image.summary(), image.last()).value();

  CHECK(create("other").partitions[0].epoch == leader_epoch{0});
  create("log", 1);
  must(alter_topic({"log", 3, {}}, image));
  REQUIRE(image.find("log")->partitions.size() == 3);
  for (const auto& partition : image.find("log")->partitions) {
    CHECK(partition.epoch == last + 1);
    CHECK(partition.leader == partition.replicas.front());
    CHECK(partition.isr == partition.replicas);
  }
  must(delete_topic("log", image));
  CHECK(create("log").partitions[0].epoch == last + 2);
}

RULES_TEST("a snapshot of an earlier release lacks the epochs of deleted topics, and has the same digest") {
  form();
  const auto id = create("log").id;
  must(delete_topic("log", image));
  auto summary = image.summary();
  for (auto& record : summary)
    if (std::holds_alternative<topic_deleted>(record)) record = topic_deleted{id};
  const auto restored = metadata_image::restored(summary, image.last()).value();
  CHECK(image.last_epoch_of_deleted("log") == leader_epoch{0});
  CHECK(restored.last_epoch_of_deleted("log") == no_epoch);
  CHECK(restored.digest() == image.digest());
}

RULES_TEST("a registration raises the epoch of every partition that the node led, and of no other") {
  form(3);
  create("a", 6);
  create("b", 3);
  auto before = image.topics();
  auto records = register_node(node_record(2), image);
  REQUIRE(records.ok());
  CHECK(std::holds_alternative<node_registered>(records->front()));
  must(records);
  size_t raised = 0;
  for (auto& [id, topic] : image.topics()) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& was = before.at(id).partitions[i];
      const auto& now = topic.partitions[i];
      const bool led = was.leader == node_id{2};
      raised += led ? 1 : 0;
      CHECK(now.epoch == (led ? was.epoch + 1 : was.epoch));
      CHECK((now.leader != was.leader) == led);
      CHECK_FALSE(contains(now.isr, node_id{2}));
    }
  }
  CHECK(raised == 3);
  CHECK(count_changed_partitions(*records) == 9);
}

RULES_TEST("on a single node too each life has its own epochs") {
  form();
  create("log");
  must(register_node(node_record(1), image));
  must(register_node(node_record(1), image));
  CHECK(image.find("log")->partitions[0].epoch == leader_epoch{2});
}

RULES_TEST("a node with another directory is another node") { // failures C22, S18
  form(2);
  CHECK(code_of(register_node(node_record(1, 55), image)) == ec::directory_foreign);
  CHECK(code_of(register_node(node_record(3, 101), image)) == ec::directory_foreign);
  CHECK(code_of(register_node(node_record(3), image)) == ec::none);
}

RULES_TEST(
    "no node gets an id before the first one has registered") { // two nodes with id 1 were two clusters
  form(0);
  auto refused = reserve_node_id(image);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ec::leader_not_available); // the node that joins asks again
  must(register_node(node_record(1), image));
  must(reserve_node_id(image));
  CHECK(image.next_node_id() == node_id{3});
}

RULES_TEST("a registration is bounded and complete") {
  form();
  CHECK(code_of(register_node(node_record(0), image)) == ec::invalid_argument);
  auto nameless = node_record(2);
  nameless.directory = {};
  CHECK(code_of(register_node(nameless, image)) == ec::invalid_argument);
  auto wordy = node_record(2);
  wordy.rack = std::string(513, 'r');
  CHECK(code_of(register_node(wordy, image)) == ec::invalid_argument);
}

RULES_TEST("a node that listens everywhere stays alone until it says where others reach it") {
  auto everywhere = GENERATE(as<std::string>{}, "0.0.0.0:18881", "[::]:18881");
  form(0);
  auto first = node_record(1);
  first.peer = everywhere;
  must(register_node(first, image));
  must(register_node(first, image)); // alone it may come back as often as it likes
  auto refused = reserve_node_id(image);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ec::invalid_argument);
  CHECK_THAT(refused.error().message, Catch::Contains("start node 1 again with --advertise HOST"));

  must(register_node(node_record(1), image));
  must(reserve_node_id(image));
  must(register_node(node_record(2), image));
  for (int32_t id : {1, 2}) {
    auto again = node_record(id);
    again.peer = everywhere;
    auto outcome = register_node(again, image);
    REQUIRE_FALSE(outcome.ok());
    CHECK(outcome.error().code == ec::invalid_argument);
    CHECK_THAT(outcome.error().message, Catch::Contains("--advertise HOST"));
  }
}

RULES_TEST("no producer id is handed out twice") { // failures T8
  form(2);
  std::set<int64_t> handed_out;
  for (int i = 0; i < 10; ++i) {
    auto block = next_producer_ids(image);
    CHECK(block.count == 1000);
    for (int64_t n = 0; n < block.count; ++n)
      REQUIRE(handed_out.insert(block.first.value() + n).second);
    must(allocate_producer_ids(node_id{1 + i % 2}, image));
    if (i == 5)
      must(register_node(node_record(1), image)); // a restart loses what was left, and repeats nothing
  }
  CHECK(code_of(allocate_producer_ids(node_id{7}, image)) == ec::leader_not_available);
}

// How a node opens and closes its replicas when the metadata changes.
#include "protocol/hosting/hosted_replicas.hpp"
#include "tests/protocol/metadata_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

struct hosting_fixture : metadata_fixture {
  hosted_replicas subject{node_id{1}, 2, false};
  topic_id log{raw_id(1)};

  partition_key key(int32_t index = 0) const { return {log, partition_id{index}}; }
  hosting_effects say(const metadata_record& record) {
    must(record);
    metadata_changes changes;
    changes.note(record);
    return subject.changed(image, changes);
  }
  // Three nodes, a topic with `partitions` on nodes 1 and 2, and this node has registered.
  hosting_effects begin(size_t partitions = 1) {
    form(3);
    must(topic_record(1, "log", std::vector<partition_assignment>(partitions, {nodes_of({1, 2})})));
    return subject.registered(image);
  }
  metadata_record change(int32_t leader, int32_t epoch, std::vector<node_id> replicas) {
    auto& now = image.find(log)->partitions[0];
    partition_changed out{log, partition_id{0}, node_id{leader}, leader_epoch{epoch}, replicas, replicas};
    out.partition_epoch = now.partition_epoch + 1;
    out.min_in_sync = 1;
    return out;
  }
};

} // namespace

#define HOSTING_TEST(name) TEST_CASE_METHOD(hosting_fixture, "hosting: " name, "[protocol][hosting]")

HOSTING_TEST("nothing is done before the node's own registration is applied") {
  form(2);
  CHECK(say(topic_record(1, "log", {{nodes_of({1})}})).open.empty());
  CHECK_FALSE(subject.ready());
  CHECK(subject.registered(image).open == std::vector{key()});
}

HOSTING_TEST("logs are opened a few at a time, then each replica hears its role") {
  auto effects = begin(3);
  CHECK(effects.open == std::vector{key(0), key(1)});
  effects = subject.opened(image, key(1), std::nullopt);
  REQUIRE(effects.tell.size() == 1);
  CHECK(effects.tell[0].key == key(1));
  CHECK(effects.tell[0].state == image.find(log)->partitions[1]);
  CHECK(effects.tell[0].lives
        == std::map<node_id, incarnation>{{node_id{1}, incarnation{1}}, {node_id{2}, incarnation{2}}});
  CHECK(effects.open == std::vector{key(2)});
}

HOSTING_TEST("ready means that leaders lead, followers know their leader, and what failed is known") {
  begin(3);
  subject.opened(image, key(0), std::nullopt);
  subject.opened(image, key(1), std::nullopt);
  subject.opened(image, key(2), error{ec::storage_failed, "test"});
  CHECK_FALSE(subject.ready());
  CHECK(subject.leading(key(0), leader_epoch{0}));
  CHECK(subject.leading(key(1), leader_epoch{0}));
  CHECK(subject.ready());
  CHECK(subject.failures() == 1);
  auto effects = say(change(1, 1, nodes_of({1, 2})));
  CHECK(effects.tell.size() == 1);
  CHECK_FALSE(subject.ready());
  CHECK_FALSE(subject.leading(key(0), leader_epoch{0})); // late
  CHECK_FALSE(subject.ready());
  say(change(2, 2, nodes_of({1, 2})));
  CHECK(subject.ready());
}

HOSTING_TEST("a new life of a member is told to the replicas that it concerns") {
  begin();
  subject.opened(image, key(), std::nullopt);
  auto effects = say(node_record(2));
  REQUIRE(effects.tell.size() == 1);
  CHECK(effects.tell[0].lives.at(node_id{2}) == image.find_node(node_id{2})->life);
  CHECK(say(node_record(3)).tell.empty());
  auto lost = std::get<partition_changed>(change(1, 0, nodes_of({1, 2})));
  lost.isr = nodes_of({1});
  say(lost); // as the controller does it, before it fences the node
  effects = say(node_fenced{node_id{2}, image.find_node(node_id{2})->life});
  REQUIRE(effects.tell.size() == 1);
  CHECK(effects.tell[0].lives.count(node_id{2}) == 0);
}

HOSTING_TEST("a replica that comes back while it is deleted begins anew") {
  begin();
  subject.opened(image, key(), std::nullopt);
  say(change(2, 1, nodes_of({2})));
  CHECK(subject.released(image, key(), leader_epoch{1}).remove == std::vector{key()});
  CHECK(say(change(2, 2, nodes_of({2, 1}))).open.empty());
  CHECK(subject.gone(image, key(), false).open == std::vector{key()});
}

HOSTING_TEST("a replica that is being added is hosted") {
  begin();
  auto planned = std::get<partition_changed>(change(2, 1, nodes_of({2})));
  subject.opened(image, key(), std::nullopt);
  planned.adding = nodes_of({1});
  auto effects = say(planned);
  CHECK(effects.remove.empty());
  CHECK(effects.tell.size() == 1);
}

HOSTING_TEST("a copy that an earlier life left is deleted, unless it is hosted again") {
  begin();
  CHECK(subject.found(image, key()).remove.empty());
  partition_key old{topic_id{raw_id(7)}, partition_id{0}};
  CHECK(subject.found(image, old).remove == std::vector{old});
}

HOSTING_TEST("a full disk passes, a newer format waits for another release") {
  begin(2);
  subject.opened(image, key(0), error{ec::disk_full, "test"});
  subject.opened(image, key(1), error{ec::unsupported_version, "test"});
  CHECK(subject.try_again().open == std::vector{key(0)});
  subject.opened(image, key(0), std::nullopt);
  CHECK(subject.failures() == 1);
  CHECK(subject.try_again().open.empty());
}

HOSTING_TEST("a disk that fails is tried again ever more rarely, until the log opens") {
  begin();
  std::vector<int> tried;
  subject.opened(image, key(), error{ec::storage_failed, "test"});
  for (int round = 0; round < 20; ++round) {
    if (subject.try_again().open.empty()) continue;
    tried.push_back(round);
    subject.opened(image, key(), error{ec::storage_failed, "test"});
  }
  CHECK(tried == std::vector{0, 2, 5, 10, 19});
  while (subject.try_again().open.empty()) {
  }
  CHECK(subject.opened(image, key(), std::nullopt).tell.size() == 1);
  CHECK(subject.failures() == 0);
}

HOSTING_TEST("a stop closes what is open, and is clean only if all was") {
  begin(3);
  subject.opened(image, key(0), std::nullopt);
  auto effects = subject.stop();
  CHECK(effects.close == std::vector{key(0)});
  CHECK(subject.opened(image, key(1), std::nullopt).close == std::vector{key(1)});
  CHECK(subject.opened(image, key(2), std::nullopt).close == std::vector{key(2)});
  subject.gone(image, key(0), false);
  subject.gone(image, key(1), false);
  CHECK_FALSE(subject.stopped());
  auto problem = GENERATE(false, true);
  subject.gone(image, key(2), problem);
  CHECK(subject.stopped());
  CHECK(subject.stopped_clean() == !problem);
}

HOSTING_TEST("a stop before the registration leaves things as they were") {
  auto clean = GENERATE(false, true);
  hosted_replicas early{node_id{1}, 2, clean};
  early.stop();
  CHECK(early.stopped());
  CHECK(early.stopped_clean() == clean);
}

HOSTING_TEST(
    "a damaged copy is set aside once the controller has made it unelectable, and then opened anew") {
  begin();
  subject.opened(image, key(), std::nullopt);
  const bool damaged = GENERATE(true, false);
  subject.failed(key(), {ec::storage_failed, "test"}, damaged);
  CHECK(subject.reported(image, key()).set_aside.empty()); // the last copy in sync stays
  auto out = std::get<partition_changed>(change(2, 1, nodes_of({1, 2})));
  out.isr = nodes_of({2});
  CHECK(say(out).set_aside.size() == (damaged ? 1 : 0));
  if (damaged) CHECK(subject.gone(image, key(), false).open == std::vector{key()});
}

HOSTING_TEST("a removed copy is deleted only when the leader of the newest epoch has released it") {
  begin();
  subject.opened(image, key(), std::nullopt);
  auto effects = say(change(2, 1, nodes_of({2, 3})));
  CHECK(effects.remove.empty());
  CHECK(effects.tell.at(0).lives.contains(node_id{1}));
  CHECK(subject.released(image, key(), leader_epoch{0}).remove.empty());
  CHECK(subject.released(image, key(), leader_epoch{1}).remove == std::vector{key()});
}

HOSTING_TEST("a leftover is checked like a removed copy, and set aside if it cannot be opened") {
  form(3);
  must(topic_record(1, "log", {{nodes_of({2, 3})}}));
  subject.registered(image);
  CHECK(subject.found(image, key(1)).open.empty()); // the topic never had it
  CHECK(subject.find(key(1)) == nullptr);
  CHECK(subject.found(image, key()).open == std::vector{key()});
  CHECK(subject.opened(image, key(), error{ec::corrupt_data, "test"}).set_aside == std::vector{key()});
}

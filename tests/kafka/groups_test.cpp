// Consumer groups through Kafka's protocol, on a whole node. The rules are tested in
// tests/protocol/group_*_test.cpp.
#include "schema/records/consumer_assignment.hpp"
#include "schema/records/group_records.hpp"
#include "tests/kafka/kafka_fixture.hpp"

using namespace pessoa;
using namespace pessoa::kafka;
using namespace pessoa::kafka::test;
using namespace std::chrono_literals;

namespace {

payload as_payload(const std::string& text) { return payload{bytes::copy(as_bytes(text))}; }

join_group_request join_of(std::string member = {}, const std::string& metadata = "m") {
  join_group_request out;
  out.group_id = "g";
  out.session_timeout_ms = 10'000;
  out.rebalance_timeout_ms = 60'000;
  out.member_id = std::move(member);
  out.protocol_type = "consumer";
  out.protocols = {{"range", as_payload(metadata)}};
  return out;
}

offset_commit_request commit_of(int32_t partition, int64_t next, const std::string& topic = "t") {
  offset_commit_request out;
  out.group_id = "g";
  offset_commit_request::topic::partition entry;
  entry.partition_index = partition;
  entry.committed_offset = next;
  entry.committed_metadata = "note";
  out.topics = {{topic, {entry}}};
  return out;
}

offset_fetch_request fetch_offsets_of(int32_t partition, const std::string& topic = "t") {
  offset_fetch_request out;
  out.group_id = "g";
  out.topics = std::vector<offset_fetch_request::topic>{{topic, {partition}}};
  return out;
}

// A connection whose group has a coordinator.
struct group_peer : node_peer {
  explicit group_peer(one_thread_node& n) : node_peer(n) {
    find_coordinator_request asked;
    asked.key = "g";
    auto told = ask(asked, 2);
    REQUIRE(told.error_code == 0);
    REQUIRE(told.node_id == 1);
    REQUIRE(told.port == 9092);
  }
  // The only member of its group, with what it assigned to itself.
  join_group_response join_alone(int16_t version, const std::string& metadata = "m") {
    auto asked = join_of({}, metadata);
    if (version >= 4) {
      auto first = ask(asked, version);
      REQUIRE(first.error_code == 79);
      asked.member_id = first.member_id;
    }
    auto waits = begin(asked, version);
    n.pass(1s);
    REQUIRE(waits->got.has_value());
    auto joined = read<join_group_request>(*waits->got, version);
    REQUIRE(joined.error_code == 0);
    REQUIRE(joined.members.size() == 1);
    return joined;
  }
  int64_t committed(int32_t partition) {
    auto told = ask(fetch_offsets_of(partition), 7);
    REQUIRE(told.error_code == 0);
    REQUIRE(told.topics.at(0).partitions.at(0).error_code == 0);
    return told.topics[0].partitions[0].committed_offset;
  }
};

} // namespace

TEST_CASE("kafka: the first question for a coordinator makes the topic of groups, which is internal",
          "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  node_peer c{n};
  // A client that has not asked for the coordinator has to ask first.
  CHECK(c.ask(fetch_offsets_of(0), 7).error_code == 16);
  find_coordinator_request asked;
  asked.key = "g";
  for (int16_t version = 0; version <= 3; ++version)
    CHECK(c.ask(asked, version).error_code == 0);
  asked.key.clear();
  asked.coordinator_keys = {"a", "b"};
  auto told = c.ask(asked, 4).coordinators;
  REQUIRE(told.size() == 2);
  CHECK(told[1].key == "b");
  CHECK(told[1].error_code == 0);
  CHECK(told[1].node_id == 1);
  asked.coordinator_keys.resize(10'001, "group");
  CHECK(c.ask(asked, 4).coordinators.size() == 10'001);

  auto topics = c.ask(metadata_request{}, 12).topics;
  REQUIRE(topics.size() == 1);
  CHECK(topics[0].name == std::string{offsets_topic});
  CHECK(topics[0].is_internal);
  CHECK(topics[0].partitions.size() == n.settings.offsets_partitions);
  CHECK(c.produce(std::string{offsets_topic}, batch_of(1)).error_code == 17);
}

TEST_CASE("kafka: a member joins, gets its part, lives and leaves, in every version", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  for (int16_t version = 0; version <= 9; ++version) {
    CAPTURE(version);
    auto joined = c.join_alone(version);
    CHECK(joined.leader == joined.member_id);
    CHECK(joined.protocol_name == std::string{"range"});
    CHECK(as_text(joined.members[0].metadata.view()) == "m");
    sync_group_request part;
    part.group_id = "g";
    part.generation_id = joined.generation_id;
    part.member_id = joined.member_id;
    part.assignments = {{joined.member_id, payload{bytes::copy(as_bytes("part"))}}};
    auto sync_version = std::min<int16_t>(version, 5);
    CHECK(as_text(c.ask(part, sync_version).assignment.view()) == "part");
    heartbeat_request beat;
    beat.group_id = "g";
    beat.generation_id = joined.generation_id;
    beat.member_id = joined.member_id;
    CHECK(c.ask(beat, std::min<int16_t>(version, 4)).error_code == 0);
    beat.generation_id++;
    CHECK(c.ask(beat, std::min<int16_t>(version, 4)).error_code == 22);
    leave_group_request gone;
    gone.group_id = "g";
    if (version < 3)
      gone.member_id = joined.member_id;
    else
      gone.members = {{joined.member_id, std::nullopt, std::nullopt}};
    CHECK(c.ask(gone, std::min<int16_t>(version, 5)).error_code == 0);
    beat.generation_id--;
    CHECK(c.ask(beat, std::min<int16_t>(version, 4)).error_code == 25);
  }
}

TEST_CASE("kafka: offsets are committed and fetched in every version", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  c.create("t", 3);
  for (int16_t version = 1; version <= 9; ++version) {
    CAPTURE(version);
    auto done = c.ask(commit_of(1, 40 + version), version).topics.at(0).partitions.at(0);
    CHECK(done.partition_index == 1);
    CHECK(done.error_code == 0);
    if (version < 8) {
      auto told = c.ask(fetch_offsets_of(1), version);
      CHECK(told.error_code == 0);
      CHECK(told.topics.at(0).partitions.at(0).committed_offset == 40 + version);
      CHECK(told.topics[0].partitions[0].metadata == std::string{"note"});
    }
  }
  offset_fetch_request all;
  all.groups.resize(2);
  all.groups[0].group_id = "g";
  all.groups[0].topics.reset();
  all.groups[1].group_id = "other";
  all.groups[1].topics = std::vector<offset_fetch_request::group::group_topic>{{"t", {0}}, {"no", {7}}};
  auto told = c.ask(all, 8).groups;
  REQUIRE(told.size() == 2);
  CHECK(told[0].topics.at(0).partitions.size() == 1);
  CHECK(told[0].topics[0].partitions[0].committed_offset == 49);
  REQUIRE(told[1].topics.size() == 2);
  CHECK(told[1].topics[0].partitions.at(0).committed_offset == -1);
  CHECK(told[1].topics[1].partitions.at(0).committed_offset == -1);
  CHECK(told[1].topics[1].partitions[0].error_code == 0);

  CHECK(c.ask(commit_of(3, 1), 7).topics.at(0).partitions.at(0).error_code == 3);
  CHECK(c.ask(commit_of(0, 1, "no"), 7).topics.at(0).partitions.at(0).error_code == 3);
  auto wordy = commit_of(0, 1);
  wordy.topics[0].partitions[0].committed_metadata->assign(5000, 'x');
  CHECK(c.ask(wordy, 7).topics.at(0).partitions.at(0).error_code == 12);
}

TEST_CASE("kafka: committed offsets and members outlive the node", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  heartbeat_request beat;
  beat.group_id = "g";
  {
    group_peer c{n};
    c.create("t", 1);
    auto joined = c.join_alone(5);
    beat.generation_id = joined.generation_id;
    beat.member_id = joined.member_id;
    sync_group_request part;
    part.group_id = "g";
    part.generation_id = joined.generation_id;
    part.member_id = joined.member_id;
    CHECK(c.ask(part, 3).error_code == 0);
    auto commit = commit_of(0, 42);
    commit.generation_id = joined.generation_id;
    commit.member_id = joined.member_id;
    CHECK(c.ask(commit, 7).topics.at(0).partitions.at(0).error_code == 0);
  }
  n.crash(sim::crash_kind::power);
  REQUIRE(n.start().ok());
  group_peer c{n};
  CHECK(c.committed(0) == 42);
  CHECK(c.ask(beat, 3).error_code == 0);
  REQUIRE(n.stop().ok());
  REQUIRE(n.start().ok());
  group_peer d{n};
  CHECK(d.committed(0) == 42);
}

TEST_CASE("kafka: groups are listed, described and deleted", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  c.create("t", 1);
  auto joined = c.join_alone(5);
  list_groups_request which;
  auto list = c.ask(which, 5).groups;
  REQUIRE(list.size() == 1);
  CHECK(list[0].group_id == "g");
  CHECK(list[0].group_type == "classic");
  which.states_filter = {"stable"};
  CHECK(c.ask(which, 4).groups.empty());
  which.states_filter = {"CompletingRebalance"};
  CHECK(c.ask(which, 4).groups.size() == 1);

  describe_groups_request asked;
  asked.groups = {"g", "other"};
  auto told = c.ask(asked, 5).groups;
  REQUIRE(told.size() == 2);
  CHECK(told[0].group_state == "CompletingRebalance");
  REQUIRE(told[0].members.size() == 1);
  CHECK(told[0].members[0].client_id == "test client");
  CHECK(told[0].members[0].client_host == "/127.0.0.1");
  CHECK(told[1].group_state == "Dead");

  delete_groups_request gone;
  gone.groups_names = {"g", "other"};
  auto refused = c.ask(gone, 2).results;
  CHECK(refused.at(0).error_code == 68);
  CHECK(refused.at(1).error_code == 69);
  n.pass(61s); // nobody brings an assignment, and nobody lives
  CHECK(c.ask(gone, 2).results.at(0).error_code == 0);
  CHECK(c.ask(list_groups_request{}, 0).groups.empty());

  CHECK(c.ask(commit_of(0, 5), 7).topics.at(0).partitions.at(0).error_code == 0);
  offset_delete_request some;
  some.group_id = "g";
  some.topics = {{"t", {{0}, {1}}}};
  auto deleted = c.ask(some, 0);
  CHECK(deleted.error_code == 0);
  CHECK(deleted.topics.at(0).partitions.at(0).error_code == 0);
  CHECK(deleted.topics[0].partitions.at(1).error_code == 3);
  CHECK(c.committed(0) == -1);
}

TEST_CASE("kafka: members to which the coordinator assigns share a topic, die and come back", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  struct consumer {
    consumer_group_heartbeat_request says;
    std::vector<int32_t> reads = {};
  };
  auto live = [](group_peer& on, consumer& who, int16_t version = 1) {
    auto told = on.ask(who.says, version);
    if (told.error_code != 0) return told.error_code;
    who.says.member_epoch = told.member_epoch;
    CHECK((told.heartbeat_interval_ms > 0) == (told.member_epoch > 0));
    if (told.assignment) {
      who.reads.clear();
      who.says.topic_partitions.emplace();
      for (auto& topic : told.assignment->topic_partitions) {
        who.reads = topic.partitions;
        who.says.topic_partitions->push_back({topic.topic_id, topic.partitions});
      }
    }
    return told.error_code;
  };
  consumer a, b;
  a.says.group_id = b.says.group_id = "g";
  a.says.member_id = "a";
  b.says.member_id = "b";
  a.says.rebalance_timeout_ms = b.says.rebalance_timeout_ms = 60'000;
  a.says.subscribed_topic_names = std::vector<std::string>{"t"};
  b.says.subscribed_topic_names.emplace();
  b.says.subscribed_topic_regex = "[s-u]";
  {
    group_peer c{n};
    c.create("t", 4);
    for (int i = 0; i < 3; ++i) {
      CHECK(live(c, a) == 0);
      CHECK(live(c, b) == 0);
    }
    CHECK(a.reads.size() == 2);
    CHECK(b.reads.size() == 2);

    offset_commit_request commit = commit_of(a.reads[0], 42);
    commit.member_id = "a";
    commit.generation_id = a.says.member_epoch;
    CHECK(c.ask(commit, 9).topics.at(0).partitions.at(0).error_code == 0);
    commit.generation_id += 1;
    CHECK(c.ask(commit, 9).topics.at(0).partitions.at(0).error_code == 113);
    offset_fetch_request fetch;
    auto& group = fetch.groups.emplace_back();
    group.group_id = "g";
    group.member_id = "a";
    group.member_epoch = a.says.member_epoch;
    group.topics = std::vector<offset_fetch_request::group::group_topic>{{"t", {a.reads[0]}}};
    CHECK(c.ask(fetch, 9).groups.at(0).topics.at(0).partitions.at(0).committed_offset == 42);
    fetch.groups[0].member_epoch += 1;
    CHECK(c.ask(fetch, 9).groups.at(0).error_code == 113);

    list_groups_request which;
    which.types_filter = {"consumer"};
    auto list = c.ask(which, 5).groups;
    REQUIRE(list.size() == 1);
    CHECK(list[0].group_type == "consumer");
    consumer_group_describe_request asked;
    asked.group_ids = {"g", "other"};
    auto told = c.ask(asked, 1).groups;
    REQUIRE(told.size() == 2);
    CHECK(told[0].group_state == "Stable");
    CHECK(told[0].assignor_name == "uniform");
    REQUIRE(told[0].members.size() == 2);
    CHECK(told[0].members[1].subscribed_topic_regex == "[s-u]");
    CHECK(told[0].members[1].assignment.topic_partitions.at(0).topic_name == "t");
    CHECK(told[0].members[1].target_assignment.topic_partitions.at(0).partitions == b.reads);
    CHECK(told[1].error_code == 69);
    describe_groups_request as_before; // older tools see it, too
    as_before.groups = {"g"};
    CHECK(c.ask(as_before, 5).groups.at(0).members.size() == 2);
  }
  // The node is gone for a moment: members stay what they are.
  n.crash(sim::crash_kind::power);
  REQUIRE(n.start().ok());
  group_peer d{n};
  auto epoch = a.says.member_epoch;
  CHECK(live(d, a) == 0);
  CHECK(a.says.member_epoch == epoch);
  for (int i = 0; i < 50; ++i) { // b is silent
    n.pass(1s);
    CHECK(live(d, a) == 0);
  }
  CHECK(a.reads.size() == 4);
  CHECK(live(d, b) == 25);
  a.says.member_epoch = -1;
  CHECK(live(d, a) == 0);
}

TEST_CASE("kafka: a member of the newer protocol joins a living group of the classic one", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n}, other{n};
  c.create("t", 4);
  const auto wants = write_consumer_subscription({{"t"}, {}});
  auto joined = c.join_alone(9, wants);
  sync_group_request part;
  part.group_id = "g";
  part.member_id = joined.member_id;
  part.generation_id = joined.generation_id;
  part.assignments = {{joined.member_id, as_payload(write_consumer_assignment({{"t", {0, 1, 2, 3}}}))}};
  REQUIRE(c.ask(part, 5).error_code == 0);
  heartbeat_request beat;
  beat.group_id = "g";
  beat.member_id = joined.member_id;
  beat.generation_id = joined.generation_id;
  CHECK(c.ask(beat, 4).error_code == 0);

  consumer_group_heartbeat_request newer;
  newer.group_id = "g";
  newer.member_id = "newer";
  newer.rebalance_timeout_ms = 60'000;
  newer.subscribed_topic_names = std::vector<std::string>{"t"};
  newer.topic_partitions.emplace();
  auto told = other.ask(newer, 1);
  REQUIRE(told.error_code == 0);
  CHECK(told.assignment->topic_partitions.empty()); // they are read
  CHECK(c.ask(beat, 4).error_code == 27);
  joined = c.ask(join_of(joined.member_id, wants), 9); // at once, and another one leads
  REQUIRE(joined.error_code == 0);
  CHECK(joined.leader != joined.member_id);
  CHECK(joined.members.empty());
  CHECK(joined.protocol_name == std::string{"range"});
  part.generation_id = beat.generation_id = joined.generation_id;
  part.assignments.clear();
  auto assigned = read_consumer_assignment(std::string{as_text(c.ask(part, 5).assignment.view())});
  REQUIRE(assigned);
  REQUIRE(assigned->size() == 1);
  CHECK(assigned->front().second.size() == 2);
  CHECK(c.ask(beat, 4).error_code == 0);
  newer.member_epoch = told.member_epoch;
  told = other.ask(newer, 1);
  REQUIRE(told.assignment);
  CHECK(told.assignment->topic_partitions.at(0).partitions.size() == 2);

  consumer_group_describe_request asked;
  asked.group_ids = {"g"};
  auto group = c.ask(asked, 1).groups.at(0);
  REQUIRE(group.members.size() == 2);
  CHECK(group.members[0].member_type + group.members[1].member_type == 1); // one of each
}

TEST_CASE("kafka: a commit for another member's partition gets no error and is not stored", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  c.create("t", 2);
  consumer_group_heartbeat_request beat;
  beat.group_id = "g";
  beat.rebalance_timeout_ms = 60'000;
  beat.subscribed_topic_names = std::vector<std::string>{"t"};
  beat.member_id = "owner";
  REQUIRE(c.ask(beat, 1).assignment->topic_partitions.at(0).partitions.size() == 2);
  c.create("u", 1);
  beat.subscribed_topic_names = std::vector<std::string>{"u"};
  beat.member_id = "other";
  auto commit = commit_of(0, 7);
  commit.topics.push_back(commit_of(0, 8, "u").topics.at(0));
  commit.member_id = "other";
  commit.generation_id = c.ask(beat, 1).member_epoch;
  auto told = c.ask(commit, 9).topics;
  CHECK(told.at(0).partitions.at(0).error_code == 0);
  CHECK(told.at(1).partitions.at(0).error_code == 0);
  CHECK(c.committed(0) == -1);
  CHECK(c.ask(fetch_offsets_of(0, "u"), 7).topics.at(0).partitions.at(0).committed_offset == 8);
  CHECK(n.node->service().env->counters->commits_dropped == 1);
}

TEST_CASE("kafka: a group with members loses the offsets of a topic that it has left behind", "[kafka]") {
  one_thread_node n;
  n.settings.offsets_retention = 1min;
  REQUIRE(n.start().ok());
  group_peer c{n};
  for (const char* topic : {"t", "old"}) {
    c.create(topic, 1);
    REQUIRE(c.ask(commit_of(0, 7, topic), 7).topics.at(0).partitions.at(0).error_code == 0);
  }
  consumer_group_heartbeat_request beat;
  beat.group_id = "g";
  beat.member_id = "a";
  beat.subscribed_topic_names = std::vector<std::string>{"t"};
  for (int i = 0; i < 8; ++i) {
    auto told = c.ask(beat, 1);
    REQUIRE(told.error_code == 0);
    beat.member_epoch = told.member_epoch;
    n.pass(20s);
  }
  CHECK(c.committed(0) == 7);
  CHECK(c.ask(fetch_offsets_of(0, "old"), 7).topics.at(0).partitions.at(0).committed_offset == -1);
}

TEST_CASE("kafka: a pattern of the newer protocol matches the topic of groups", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  consumer_group_heartbeat_request beat;
  beat.group_id = "g";
  beat.member_id = "a";
  beat.subscribed_topic_regex = "^__cons.*";
  auto assigned = c.ask(beat, 1).assignment->topic_partitions;
  REQUIRE(assigned.size() == 1);
  CHECK(assigned[0].topic_id == c.route(std::string{offsets_topic}).id);
}

TEST_CASE("kafka: requests about thousands of groups are answered in their order", "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  c.create("t", 8);
  std::vector<std::string> names;
  for (int i = 0; i < 3600; ++i)
    names.push_back("a group with the number " + std::to_string(i));
  auto commit = commit_of(7, 42);
  commit.group_id = names.back();
  REQUIRE(c.ask(commit, 7).topics.at(0).partitions.at(0).error_code == 0);
  auto ids = [](auto& entries) {
    std::vector<std::string> out;
    for (auto& entry : entries)
      out.push_back(entry.group_id);
    return out;
  };

  describe_groups_request describe;
  describe.groups = names;
  auto described = c.ask(describe, GENERATE(as<int16_t>{}, 0, 5)).groups;
  REQUIRE(ids(described) == names);
  CHECK(described.front().group_state == "Dead");
  CHECK(described.back().group_state == "Empty");
  consumer_group_describe_request newer;
  newer.group_ids = names;
  CHECK(c.ask(newer, 1).groups.size() == names.size());

  offset_fetch_request fetch;
  for (auto& name : names) {
    fetch.groups.emplace_back().group_id = name;
    fetch.groups.back().topics =
        std::vector<offset_fetch_request::group::group_topic>{{"t", {7, 6, 5, 4, 3, 2, 1, 0}}};
  }
  auto fetched = c.ask(fetch, 8).groups;
  REQUIRE(ids(fetched) == names);
  CHECK(fetched.back().topics.at(0).partitions.at(0).committed_offset == 42);

  delete_groups_request deletion;
  deletion.groups_names = names;
  auto deleted = c.ask(deletion, 2).results;
  REQUIRE(ids(deleted) == names);
  CHECK(deleted.front().error_code == 69);
  CHECK(deleted.back().error_code == 0);
}

TEST_CASE("kafka: an answer in slices waits for memory, and ends the connection when there is none",
          "[kafka]") {
  one_thread_node n;
  REQUIRE(n.start().ok());
  group_peer c{n};
  describe_groups_request asked;
  asked.groups.assign(3000, std::string(100, 'g'));
  auto all = c.replies->take(connection_bytes_budget);
  auto refused = c.begin(asked, 5);
  n.pass(30s);
  REQUIRE(refused->got.has_value());
  CHECK(refused->got->close.value().code == ec::overloaded);

  auto waits = c.begin(asked, 5);
  n.pass(1s);
  CHECK_FALSE(waits->got.has_value());
  all.release();
  n.pass(1s);
  REQUIRE(waits->got.has_value());
  CHECK(wire_client::read<describe_groups_request>(*waits->got, 5).groups.size() == 3000);
  CHECK(c.replies->now().used > 300'000);
  waits->got.reset();
  CHECK(c.replies->now().used == 0);
}

// A cluster whose nodes are upgraded one after the other.
#include "protocol/metadata/feature_rules.hpp"

#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "tests/protocol/metadata_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

node_registered at_level(int32_t id, int32_t level) {
  auto out = node_record(id);
  out.feature_level = level;
  return out;
}

struct upgrade_fixture : metadata_fixture {
  void start(int32_t id, int32_t level) { must(register_node(at_level(id, level), image)); }
  result<metadata_records> set(const std::string& key, const std::string& value) {
    alter_topic_request asked;
    asked.name = "log";
    asked.config = {{key, value}};
    return alter_topic(asked, image);
  }
};

} // namespace

TEST_CASE_METHOD(upgrade_fixture, "feature level: it rises when the last node is upgraded", "[metadata]") {
  form(0);
  for (int32_t id : {1, 2, 3})
    start(id, 0);
  start(1, 1);
  start(3, 1);
  must(fence(node_id{2}, image)); // it may come back as it was
  CHECK(image.feature_level() == 0);
  start(2, 2);
  CHECK(image.feature_level() == 1);
  start(1, 2);
  start(1, 2);
  CHECK(image.feature_level() == 1);
  start(3, 2);
  CHECK(image.feature_level() == 2);
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: a cluster of one node has that of the node", "[metadata]") {
  form(0);
  start(1, newest_feature_level);
  CHECK(image.feature_level() == newest_feature_level);
  CHECK(create("log", 1).config.empty());
  must(set("flush.messages", "100"));
}

TEST_CASE_METHOD(upgrade_fixture,
                 "feature level: a new controller raises what an older one did not know how to raise",
                 "[metadata]") {
  form(0);
  for (int32_t id : {1, 2})
    must(at_level(id, 1)); // registered, and nothing else
  CHECK(image.feature_level() == 0);
  auto records = look_after(image, {node_id{1}, node_id{2}}, random);
  CHECK(records == metadata_records{feature_level_raised{1}});
  must(records.front());
  CHECK(look_after(image, {node_id{1}, node_id{2}}, random).empty());
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: a lost node holds it down only while it has replicas",
                 "[metadata]") {
  form(0);
  for (int32_t id : {1, 2, 3})
    start(id, 0);
  create("log");
  for (int32_t id : {1, 2})
    start(id, 1);
  const std::set<node_id> up = {node_id{1}, node_id{2}}, lost = {node_id{3}};
  CHECK(raise_feature_level(image, nullptr, lost).empty());
  must(delete_topic("log", image));
  CHECK(raise_feature_level(image).empty());
  CHECK(look_after(image, up, random, {}, lost) == metadata_records{feature_level_raised{1}});
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: a node of an older release does not come back",
                 "[metadata]") {
  form(0);
  start(1, 1);
  start(2, 1);
  auto refused = register_node(at_level(2, 0), image);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ec::unsupported_version);
  CHECK_THAT(refused.error().message, Catch::Contains("node 2 runs an older release")
                                          && Catch::Contains("install the release of the other nodes"));
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: topics get no setting at which an older node would stop",
                 "[metadata]") {
  form(0);
  for (int32_t id : {1, 2, 3})
    start(id, 0);
  start(1, 1);
  create("log");
  for (auto [key, value] :
       {std::pair{"flush.messages", "100"}, {"flush.ms", "1000"}, {"segment.jitter.ms", "5"}}) {
    CAPTURE(key);
    create_topic_request asked;
    asked.name = "other";
    asked.config = {{key, value}};
    for (auto& refused : {set(key, value), create_topic(asked, image, random)}) {
      REQUIRE_FALSE(refused.ok());
      CHECK(refused.error().code == ec::unsupported_version);
      CHECK_THAT(refused.error().message,
                 Catch::Contains(key) && Catch::Contains("upgrade node 2 and node 3 first"));
    }
  }
  must(set("retention.ms", "1000"));
  // Settings that the topic has already do not hold up other changes.
  must(topic_config_changed{image.find("log")->id, {{"flush.ms", "7"}}});
  must(set("retention.ms", "2000"));
  start(2, 1);
  start(3, 1);
  must(set("flush.messages", "100"));
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: the schema store and guards wait for level 3",
                 "[metadata]") {
  form(0);
  start(1, feature_level_2);
  create_topic_request topic;
  topic.name = "log";
  must(create_topic(topic, image, random));
  topic.name = schemas_topic;
  CHECK_THAT(create_topic(topic, image, random).error().message, Catch::Contains("upgrade node 1"));
  CHECK_THAT(set("value.schema.ids", "1:1").error().message, Catch::Contains("upgrade node 1"));
  start(1, feature_level_3);
  must(create_topic(topic, image, random));
  must(set("value.schema.ids", "1:1"));
  CHECK(image.find(schemas_topic)->settings.retention_ms == -1);
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: level 2 takes the settings of a bucket that it can store",
                 "[metadata]") {
  form(0);
  start(1, feature_level_1);
  create_topic_request topic;
  topic.name = "log";
  must(create_topic(topic, image, random));
  CHECK_THAT(set("local.retention.ms", "5").error().message, Catch::Contains("upgrade node 1"));
  start(1, feature_level_2);
  must(set("local.retention.ms", "5"));
  must(set("local.retention.bytes", "-2"));
  must(set("remote.storage.enable", "false"));
  CHECK_THAT(set("remote.storage.enable", "True").error().message, Catch::Contains("upgrade node 1"));
  start(1, feature_level_3);
  must(set("remote.storage.enable", "True"));
  CHECK(image.find("log")->settings.uploads());
}

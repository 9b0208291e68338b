// A cluster whose nodes are upgraded one after the other.
#include "protocol/metadata/feature_rules.hpp"

#include "schema/default_retention.hpp"
#include "schema/feature_level.hpp"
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
  start(1, oldest_feature_level + 1);
  CHECK_THAT(register_node(at_level(2, 4), image).error().message,
             Catch::StartsWith("node 2 runs a release before 0.6: stop all older nodes"));
  auto refused = register_node(at_level(2, oldest_feature_level), image);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == ec::unsupported_version);
  CHECK_THAT(refused.error().message, Catch::Contains("node 2 runs an older release")
                                          && Catch::Contains("install the release of the other nodes"));
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: what needs the next one names the nodes to upgrade",
                 "[metadata]") {
  const auto next = oldest_feature_level + 1;
  form(0);
  for (const int32_t id : {1, 2, 3})
    start(id, oldest_feature_level);
  start(1, next);
  CHECK_THAT(check_level(next, "it can be done", image).error().message,
             Catch::Contains("upgrade node 2 and node 3 first"));
  start(2, next);
  start(3, next);
  CHECK(check_level(next, "it can be done", image).ok());
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: an upgrade is unfinished while an older node counts",
                 "[metadata]") {
  const node_id self{1};
  form(0);
  start(2, 4);
  CHECK_FALSE(has_unfinished_upgrade(self, image)); // it copies the log, and has not reached its registration
  start(1, oldest_feature_level);
  CHECK(has_unfinished_upgrade(self, image));
  must(feature_level_raised{oldest_feature_level});
  CHECK(has_unfinished_upgrade(self, image));
  SECTION("it is upgraded") { start(2, oldest_feature_level); }
  SECTION("it is lost") {
    node_marks marks;
    marks.lost = true;
    must(fence(node_id{2}, image));
    must(node_marked{node_id{2}, marks});
  }
  CHECK_FALSE(has_unfinished_upgrade(self, image));
}

TEST_CASE("feature level: of the nodes that speak version 4, only those of release 0.6 get a link",
          "[metadata]") {
  const node_id other{2};
  CHECK(refuse_older_peer(other, 5, 5, false).code == ec::none);
  CHECK(refuse_older_peer(other, std::nullopt, 5, false).code == ec::none); // its registration will tell
  CHECK(refuse_older_peer(other, 4, 4, false).code == ec::none); // of the past, while the log is copied
  CHECK_THAT(refuse_older_peer(other, 4, 5, false).message,
             Catch::StartsWith("node 2 runs a release before 0.6"));
  for (const auto& why :
       {refuse_older_peer(other, 4, 5, false), refuse_older_peer(other, std::nullopt, 5, true)})
    CHECK_THAT(why.message, Catch::EndsWith(": start it with release 0.7 or later"));
  CHECK_THAT(refuse_older_peer(other, 3, 3, true).message,
             Catch::StartsWith("node 2 runs a release before 0.6") && Catch::Contains("finish the upgrade"));
  CHECK(refuse_older_peer(other, 5, 4, true).code == ec::unsupported_version);
  CHECK(refuse_older_peer(other, std::nullopt, 4, true).code == ec::unsupported_version);
}

TEST_CASE_METHOD(upgrade_fixture, "feature level: the upgrade writes the week into the topics that had it",
                 "[metadata]") {
  using settings = std::map<std::string, std::string>;
  const settings week{{"retention.ms", "604800000"}}, own{{"retention.ms", "5"}},
      table{{"cleanup.policy", "compact"}};
  const auto check_snapshot = [&] {
    CHECK(metadata_image::restored(image.summary(), image.last()).value() == image);
  };
  form(0);
  for (const int32_t id : {1, 2})
    start(id, oldest_feature_level);
  create("plain");
  must(create_topic({"own", 1, 1, own}, image, random));
  must(create_topic({"table", 1, 1, table}, image, random));
  CHECK(image.find("table")->settings.retention_ms == former_retention_ms);
  start(1, level_with_safe_defaults);
  CHECK(image.find("plain")->config.empty()); // as on the older node, whose digest must be the same
  const auto before = image.find("plain")->settings;
  CHECK(before.retention_ms == former_retention_ms);
  check_snapshot();

  const auto last = register_node(at_level(2, level_with_safe_defaults), image);
  const auto lines = describe_written_retentions(last.value(), image);
  REQUIRE(lines.size() == 1);
  CHECK_THAT(lines.front(), Catch::EndsWith(": plain, table") || Catch::EndsWith(": table, plain"));
  must(last);
  CHECK(image.find("plain")->settings == before);
  CHECK(image.find("plain")->config == week);
  CHECK(image.find("own")->config == own);
  CHECK(image.find("table")->config.at("retention.ms") == "604800000");

  CHECK(create("later").settings.retention_ms == -1);
  must(alter_topic({"plain", -1, {{"retention.ms", ""}}}, image));
  check_snapshot();
  const feature_level_raised next{level_with_safe_defaults + 1};
  CHECK(describe_written_retentions({next}, image).empty());
  must(next);
  CHECK(image.find("plain")->settings.retention_ms == -1);
  CHECK(image.find("later")->config.empty());
}

TEST_CASE("feature level: until the upgrade ends, a newer node's requests imply no week", "[metadata]") {
  using settings = std::map<std::string, std::string>;
  const auto level = GENERATE(as<int32_t>{}, oldest_feature_level, level_with_safe_defaults);
  const auto retention_of = [level](const settings& stored) {
    return topic_config::from(with_implied_retention("t", stored, level)).value().retention_ms;
  };
  const auto after_change = [&](settings stored, const settings& changes, bool replaces) {
    alter_topic_request request{"t", -1, changes, replaces};
    prevent_implied_retention(request, with_implied_retention("t", stored, level), level);
    if (replaces) stored.clear();
    request.config.merge(stored);
    std::erase_if(request.config, [](const auto& each) { return each.second.empty(); });
    return retention_of(request.config);
  };
  create_topic_request created{"t", 1, 1, {}};
  add_default_retention(created, -1, level);
  CHECK(retention_of(created.config) == -1);
  CHECK(created.config.empty() == (level == level_with_safe_defaults));
  CHECK(after_change({{"retention.ms", "5"}}, {{"retention.ms", ""}}, false) == -1);
  CHECK(after_change({{"retention.ms", "5"}}, {{"segment.ms", "9"}}, true) == -1);
  CHECK(after_change({{"retention.ms", "5"}}, {{"segment.ms", "9"}}, false) == 5);
  CHECK(after_change({{"retention.ms", "5"}}, {{"cleanup.policy", "compact"}}, true) == -1);
  CHECK(after_change({}, {{"segment.ms", "9"}}, false) == retention_of({}));
  const settings indexed_table{{"cleanup.policy", "compact"}, {"index.keys", "true"}};
  CHECK(retention_of(indexed_table) == -1);
  CHECK(after_change(indexed_table, {{"cleanup.policy", "compact,delete"}}, false) == -1);
}

#include "services/backup/archive_plan.hpp"

#include "schema/internal_topics.hpp"
#include "services/program/values.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

namespace {

backup::found_topic archived(const std::string& name, uint8_t id, int64_t end,
                             const std::map<std::string, std::string>& config = {}) {
  const partition_origin origin{end > 0 ? 3 : -1, offset{0}, offset{end}};
  return {{name, topic_id{{id}}, 1, 3, config}, {{origin, 100}}};
}

archived_offset read_up_to(const std::string& group, uint8_t topic, int64_t next, int32_t partition = 0) {
  return {group, {topic_id{{topic}}, partition_id{partition}}, offset{next}, "words"};
}

} // namespace

TEST_CASE("archive plan: a topic that uploads nothing is left out, unless the bucket has its records",
          "[cli][restore]") {
  auto mirror = archived("copy", 6, 10, {{"retention.ms", "1"}});
  mirror.topic.restoring = mirror.topic.mirror = true;
  auto unfinished = archived("half", 7, 10);
  unfinished.topic.restoring = true;
  const auto plan = backup::plan_archive_restore(
      {archived("idle", 1, 0), archived("prices", 2, 0, {{"cleanup.policy", "compact"}}),
       archived("former", 3, 10, {{"cleanup.policy", "compact"}}),
       archived("local", 4, 0, {{"remote.storage.enable", "false"}}),
       archived(std::string{schemas_topic}, 5, 2), mirror, unfinished},
      {}, false);
  std::vector<std::string> names;
  for (const auto& found : plan.topics)
    names.push_back(found.topic.name);
  CHECK(program::join(names, " ") == "__pessoa_schemas idle former copy half");
  for (const auto* words :
       {"idle has no object", "former has only the records", "copy was a mirror",
        "half was still being restored", "schemas were registered", "retention goes on in 1 topic"})
    CHECK_THAT(program::join(plan.notes, "\n"), Catch::Contains(words));
  for (const auto* words :
       {"prices is left out: it is compacted", "local is left out: it has remote.storage.enable=false"})
    CHECK_THAT(program::join(plan.left_out, "\n"), Catch::Contains(words));
}

TEST_CASE("archive plan: retention can be switched off", "[cli][restore]") {
  const auto plan = backup::plan_archive_restore(
      {archived("orders", 1, 10, {{"retention.ms", "1"}}), archived(std::string{schemas_topic}, 2, 1)}, {},
      true);
  CHECK(plan.topics.at(0).topic.config.empty());
  CHECK(plan.topics.at(1).topic.config.at("retention.ms") == "-1");
  CHECK_THAT(program::join(plan.notes, "\n"), !Catch::Contains("retention goes on"));
}

TEST_CASE("archive plan: a group gets its newest offsets, up to the restored ends", "[cli][restore]") {
  const archived_groups older{
      timestamp{100}, {read_up_to("billing", 1, 2), read_up_to("billing", 2, 2), read_up_to("ahead", 1, 11)}};
  const archived_groups newer{timestamp{200},
                              {read_up_to("billing", 1, 7), read_up_to("billing", 1, 7, 1),
                               read_up_to("gone", 9, 1), read_up_to("", 1, 1)}};
  const auto objects = GENERATE_REF(std::vector{older, newer}, std::vector{newer, older});
  const auto plan =
      backup::plan_archive_restore({archived("orders", 1, 10), archived("clicks", 2, 10)}, objects, false);
  REQUIRE(plan.groups.size() == 2);
  REQUIRE(plan.groups.at("billing").size() == 1);
  CHECK(plan.groups.at("billing").front().committed == 7);
  CHECK(plan.groups.at("billing").front().metadata == "words");
  CHECK(plan.groups.at("ahead").front().committed == 10);
  CHECK_THAT(program::join(plan.notes, "\n"), Catch::Contains("group 'ahead' was beyond"));
  CHECK_THAT(program::join(plan.left_out, "\n"), Catch::Contains("without a name"));
}

TEST_CASE("archive plan: it says when no group has offsets", "[cli][restore]") {
  const auto notes = [](const std::vector<archived_groups>& groups) {
    return program::join(backup::plan_archive_restore({archived("orders", 1, 10)}, groups, false).notes,
                         "\n");
  };
  CHECK_THAT(notes({}), Catch::Contains("no group offsets"));
  CHECK_THAT(notes({{timestamp{1}, {read_up_to("billing", 1, 2)}}}), !Catch::Contains("no group offsets"));
}

TEST_CASE("archive plan: the archive of a cluster that only began a restore is recognised",
          "[cli][restore]") {
  const archive_catalog original{{}, no_timestamp, {archived("orders", 1, 10).topic}};
  auto begun = original;
  begun.topics.front().restoring = true;
  CHECK(backup::began_to_restore(begun, original));
  CHECK_FALSE(backup::began_to_restore(original, begun));
  CHECK_FALSE(backup::began_to_restore(begun, begun));
  begun.topics.front().id = topic_id{{2}};
  CHECK_FALSE(backup::began_to_restore(begun, original));
}

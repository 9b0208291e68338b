// Groups without members: they are in the table, and in memory only while a request needs them.
#include "tests/protocol/group_fixture.hpp"

using namespace pessoa;
using namespace pessoa::test;

namespace {

constexpr int64_t day_ms = 24ll * 3600 * 1000;

group_error commit_to(group_world& w, const std::string& group, int64_t next,
                      partition_key partition = at(0)) {
  p::commit_offsets asked{group, -1, {}, {{partition, "t", offset{next}, no_epoch, ""}}};
  return w.ask<p::offsets_committed>(asked).offsets.at(0);
}

std::vector<std::string> names_of_groups(group_world& w) {
  std::vector<std::string> out;
  for (auto& group : w.ask<p::groups_listed>(p::list_groups{}).groups)
    out.push_back(group.id);
  return out;
}

int64_t fetched(group_world& w, p::request_id id) {
  return w.take<p::offsets_fetched>(id).offsets.at(0).next.value();
}

} // namespace

TEST_CASE("idle groups: a group leaves the memory with its last member, and keeps its state", "[group]") {
  group_world w;
  two_members m{w};
  w.ask<p::offsets_committed>(commit(m.generation, m.first, 0, 10));
  w.ask<p::group_left>(leave(m.first));
  CHECK(w.groups->groups().size() == 1);
  w.ask<p::group_left>(leave(m.second));
  if (GENERATE(false, true)) w.fail_over();
  CHECK(w.groups->groups().empty());
  auto described = w.ask<p::group_description>(p::describe_group{"g"});
  CHECK(described.state == "Empty");
  CHECK(described.protocol_type == "consumer");
  CHECK(fetched(w, w.send(fetch(0))) == 10);
  CHECK(w.groups->groups().empty());
  CHECK(two_members{w}.generation > described.generation);
}

TEST_CASE("idle groups: a change that is not committed hides the table's version", "[group]") {
  group_world w;
  commit_to(w, "g", 1);
  w.hold = true;
  const bool deletes = GENERATE(false, true);
  deletes ? w.send(p::delete_group{"g"}) : w.send(commit(-1, "", 0, 2));
  auto read = w.send(fetch(0)), listed = w.send(p::list_groups{});
  w.hold = false;
  w.commit();
  CHECK(fetched(w, read) == (deletes ? -1 : 2));
  CHECK(w.take<p::groups_listed>(listed).groups.size() == (deletes ? 0 : 1));
  CHECK(w.groups->groups().empty());
}

TEST_CASE("idle groups: requests wait for the table in their order, and groups with members do not",
          "[group]") {
  group_world w;
  two_members m{w};
  w.hold_reads = true;
  auto other = commit(-1, "", 0, 1);
  other.group = "other";
  auto first = w.send(other);
  other.offsets[0].next = offset{2};
  w.send(other);
  auto read = w.send(p::fetch_offsets{"other", std::nullopt});
  auto gone = w.send(join({}, "m", "other"));
  w.groups->abandon(gone, "other", w.now, w.wall);
  CHECK(w.answered(w.send(heartbeat(m.generation, m.first))));
  CHECK_FALSE(w.answered(first));
  w.finish_reads();
  CHECK(fetched(w, read) == 2);
  CHECK_FALSE(w.groups->groups().contains("other"));
}

TEST_CASE("idle groups: a slow list is not older than the memory", "[group]") {
  group_world w;
  commit_to(w, "old", 1);
  w.hold = true;
  w.send(commit(-1, "", 0, 1));
  w.hold_reads = true;
  auto listed = w.send(p::list_groups{}); // read without "g"
  w.commit();
  w.hold = false;
  w.finish_reads();
  CHECK(w.take<p::groups_listed>(listed).groups.size() == 2);
}

TEST_CASE("idle groups: the list has those with and without members, by name", "[group]") {
  group_world w;
  two_members m{w};
  for (auto* name : {"z", "aa", "a", "ga"})
    commit_to(w, name, 1);
  CHECK(names_of_groups(w) == std::vector<std::string>{"a", "aa", "g", "ga", "z"});
}

TEST_CASE("idle groups: offsets expire in the table, which is searched only when some are due", "[group]") {
  group_world w;
  w.settings.offsets_retention = 7 * 24h;
  for (int i = 0; i < 600; ++i)
    commit_to(w, "old" + std::to_string(i), i);
  w.wall = w.wall + 5 * day_ms;
  commit_to(w, "young", 1);
  if (GENERATE(false, true)) w.fail_over();
  w.clean_up();
  auto reads = w.reads;
  w.clean_up();
  CHECK(w.reads == reads);
  w.wall = w.wall + 3 * day_ms;
  w.hold = true;
  w.clean_up();
  CHECK(w.groups->groups().size() < 300); // the others wait for the log
  w.hold = false;
  w.commit();
  CHECK(names_of_groups(w) == std::vector<std::string>{"young"});
  w.wall = w.wall + 5 * day_ms;
  w.clean_up();
  CHECK(names_of_groups(w).empty());
}

TEST_CASE("idle groups: by default offsets stay, and cost neither memory nor searches", "[group]") {
  group_world w;
  commit_to(w, "paused", 7);
  const two_members m{w};
  w.ask<p::group_left>(leave(m.first));
  w.ask<p::group_left>(leave(m.second));
  if (GENERATE(false, true)) w.fail_over();
  w.clean_up();
  CHECK(names_of_groups(w) == std::vector<std::string>{"g", "paused"});
  w.wall = w.wall + 8 * day_ms;
  w.clean_up();
  CHECK(names_of_groups(w) == std::vector<std::string>{"paused"}); // the other had no offset to lose
  const auto reads = w.reads;
  w.wall = w.wall + 10'000 * day_ms;
  w.clean_up();
  CHECK(w.reads == reads);
  CHECK(w.groups->groups().empty());
  CHECK(fetched(w, w.send(p::fetch_offsets{"paused", std::nullopt})) == 7);
}

TEST_CASE("idle groups: offsets in a deleted topic are removed from the table", "[group]") {
  group_world w;
  const partition_key deleted{topic_id{{9}}, partition_id{0}};
  commit_to(w, "g", 1);
  commit_to(w, "g", 2, deleted);
  commit_to(w, "only there", 3, deleted);
  if (GENERATE(false, true)) w.fail_over();
  w.clean_up({deleted.topic}); // a new coordinator learns which topics there are
  w.clean_up({deleted.topic});
  CHECK(names_of_groups(w) == std::vector<std::string>{"g"});
  CHECK(w.ask<p::offsets_fetched>(p::fetch_offsets{"g", std::nullopt}).offsets.size() == 1);
}

TEST_CASE("idle groups: those in the table count towards the limit", "[group]") {
  group_world w;
  w.settings.groups_max = 2;
  commit_to(w, "a", 1);
  CHECK_FALSE(w.groups->is_nearly_full());
  commit_to(w, "b", 1);
  if (GENERATE(false, true)) w.fail_over();
  w.clean_up();
  CHECK(w.groups->is_nearly_full());
  CHECK(commit_to(w, "c", 1) == group_error::group_max_size_reached);
  CHECK(commit_to(w, "b", 2) == group_error::none);
  w.ask<p::group_acknowledged>(p::delete_group{"a"});
  CHECK(commit_to(w, "c", 1) == group_error::none);
}

TEST_CASE("idle groups: a table with records of a newer release is not served", "[group]") {
  memory_table table;
  table.values["\x7fkey"] = "\x01";
  CHECK(p::read_active_groups(table).error().code == ec::unsupported_version);
}

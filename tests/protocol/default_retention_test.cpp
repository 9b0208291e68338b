// Records and offsets stay unless a setting says otherwise, however long the clock runs.
#include "schema/default_retention.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/group_fixture.hpp"
#include "tests/protocol/planted_histories.hpp"

#include <random>

using namespace pessoa;
using namespace pessoa::test;

namespace {

std::string idle_offsets_history(uint32_t seed) {
  constexpr int64_t hour_ms = 3600LL * 1000;
  std::mt19937 random{seed};
  group_world w;
  std::map<std::string, offset> committed;
  for (int64_t step = 0; step < 10; ++step) {
    const auto group = "g" + std::to_string(random() % 3);
    if (const auto event = random() % 3; event == 0) {
      committed[group] = offset{step};
      w.ask<p::offsets_committed>(
          p::commit_offsets{group, -1, {}, {{at(0), "t", offset{step}, no_epoch, ""}}});
    } else if (event == 1) {
      w.fail_over();
    }
    w.wall = w.wall + static_cast<int64_t>(random() % 100) * hour_ms;
    w.clean_up();
  }
  for (const auto& [group, next] : committed) {
    const auto found = w.ask<p::offsets_fetched>(p::fetch_offsets{group, std::nullopt}).offsets;
    if (found.empty() || found.front().next != next) return "an offset has expired";
  }
  return "";
}

// A topic that is created by a newer node, and changed, before or after the upgrade ends.
std::string topic_retention_history(uint32_t seed) {
  std::mt19937 random{seed};
  auto level = random() % 2 == 0 ? oldest_feature_level : level_with_safe_defaults;
  create_topic_request created{"t", 1, 1, {}};
  add_default_retention(created, -1, level);
  auto stored = created.config;
  int64_t chosen_ms = -1;
  for (int step = 0; step < 6; ++step) {
    const auto in_force = with_implied_retention("t", stored, level);
    if (topic_config::from(in_force).value().retention_ms != chosen_ms) return "nobody chose the retention";
    if (random() % 4 == 0) {
      stored = in_force;
      level = level_with_safe_defaults;
      continue;
    }
    chosen_ms = random() % 2 == 0 ? -1 : static_cast<int64_t>(1 + random() % 1000);
    alter_topic_request change{"t", -1, {{"retention.ms", chosen_ms < 0 ? "" : std::to_string(chosen_ms)}}};
    prevent_implied_retention(change, in_force, level);
    stored = change.config;
    std::erase_if(stored, [](const auto& each) { return each.second.empty(); });
  }
  return "";
}

} // namespace

TEST_CASE("defaults: offsets stay, however long their group is idle", "[group]") {
  CHECK_THAT(first_broken_rule(idle_offsets_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(idle_offsets_history, "offsets_expire_by_default"),
             Catch::StartsWith("an offset has expired"));
}

TEST_CASE("defaults: a topic has only the retention that somebody chose", "[metadata]") {
  CHECK_THAT(first_broken_rule(topic_retention_history), Catch::Equals(""));
  CHECK_THAT(first_broken_rule(topic_retention_history, "default_retention_is_a_week"),
             Catch::StartsWith("nobody chose the retention"));
}

#include "actors/events.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::actors;

TEST_CASE("event_log: it keeps the newest 4096 events, in order", "[events]") {
  event_log log;
  CHECK(log.read(0).empty());
  for (int64_t i = 1; i <= 5000; ++i) {
    log.set_index(metadata_index{i});
    log.append({event_kind::fenced, node_id{2}}, timestamp{10 * i});
  }
  auto kept = log.read(0);
  REQUIRE(kept.size() == 4096);
  CHECK(kept.front().sequence == 905);
  CHECK(kept.back().sequence == 5000);
  CHECK(kept.back().index == metadata_index{5000});
  CHECK(kept.back().time == timestamp{50'000});
  auto page = log.read(4990, 3);
  REQUIRE(page.size() == 3);
  CHECK(page.front().sequence == 4991);
  CHECK(log.read(5000).empty());
  CHECK(log.read(UINT64_MAX).empty());
}

TEST_CASE("event_log: a wait ends with the next event, and a dropped wait is forgotten", "[events]") {
  event_log log;
  std::vector<uint64_t> answers;
  auto wait = [&](uint64_t after) {
    auto reply =
        make_responder<uint64_t>([&](const result<uint64_t>& last) { answers.push_back(last ? *last : 0); });
    log.notify(after, reply);
    return reply;
  };
  auto waiting = wait(0);
  CHECK(answers.empty());
  log.append({event_kind::link_up, node_id{2}}, timestamp{1});
  CHECK(answers == std::vector<uint64_t>{1});
  auto late = wait(0);
  CHECK(answers == std::vector<uint64_t>{1, 1});
  wait(1).reset();
  log.append({event_kind::link_down, node_id{2}}, timestamp{2});
  CHECK(answers == std::vector<uint64_t>{1, 1, 0});
}

#include "protocol/archive/scrub_schedule.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>

using namespace pessoa;
using namespace pessoa::protocol;

TEST_CASE("scrub schedule: each object is read once in a period, also while leaders change",
          "[protocol][archive]") {
  constexpr int64_t period = 10'000;
  const auto seed = GENERATE(range(0U, 50U));
  std::mt19937 random{seed};
  const object_path path{3, 10 + static_cast<int64_t>(random() % 40), {{5, 7}}};
  const auto shift = random();
  scrub_schedule schedule{period, shift};
  std::map<object_number, int> reads;
  const timestamp began{1'000'000 + static_cast<int64_t>(random() % period)};
  for (auto wall = began; wall < began + 3 * period; wall = wall + 1) {
    if (random() % 500 == 0) schedule = {period, shift};
    const auto turn = schedule.next(path, wall);
    if (!turn.object) {
      REQUIRE(turn.ask_again > wall);
      continue;
    }
    ++reads[*turn.object];
    schedule.was_read(*turn.object);
  }
  REQUIRE(std::ssize(reads) == path.size());
  for (const auto& [object, count] : reads)
    CHECK((path.contains(object) && count == 3));
}

TEST_CASE("scrub schedule: a path that grows has no object that is passed over", "[protocol][archive]") {
  scrub_schedule schedule{1000, 0};
  object_number expected = 0;
  for (int64_t wall = 0; wall < 1000; ++wall)
    while (const auto object = schedule.next({0, wall / 10, {}}, timestamp{wall}).object) {
      REQUIRE(*object == expected++);
      schedule.was_read(*object);
    }
  CHECK(expected == 100);
}

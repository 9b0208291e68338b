#include "client/core/send_pacer.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::client;
using namespace std::chrono_literals;

TEST_CASE("send_pacer: lone records never wait", "[client]") {
  const auto [gap, unanswered] = GENERATE(table<duration, uint64_t>({{100us, 1}, {10ms, 1}, {10ms, 50}}));
  send_pacer pacer;
  for (instant now{}; now < instant{1s}; now += gap) {
    REQUIRE_FALSE(pacer.is_pausing(now));
    pacer.sent(now, unanswered);
  }
}

TEST_CASE("send_pacer: a steady stream is sent every 2 to 4 ms, depending on the round trip", "[client]") {
  const auto [round_trip, expected] =
      GENERATE(table<duration, int>({{300us, 500}, {1500us, 333}, {1s, 250}}));
  send_pacer pacer;
  for (int i = 0; i < 100; ++i)
    pacer.acknowledged(round_trip);
  int sends = 0;
  for (instant now{}; now < instant{1s}; now += 100us) {
    if (pacer.is_pausing(now)) continue;
    pacer.resumed(now, now);
    pacer.sent(now, 10);
    ++sends;
  }
  CHECK(sends == Approx(expected).margin(2));
}

TEST_CASE("send_pacer: a program that waits for its records loses less than one percent", "[client]") {
  send_pacer pacer;
  duration lost{0};
  for (instant now{}; now < instant{2s}; now += 300us) {
    if (pacer.is_pausing(now)) {
      const auto newest_record = std::exchange(now, pacer.pause_end());
      lost += now - newest_record;
      pacer.resumed(now, newest_record);
    }
    pacer.sent(now, 16);
  }
  CHECK(lost > 0ms);
  CHECK(lost < 20ms);
}

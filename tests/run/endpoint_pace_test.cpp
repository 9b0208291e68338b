#include "services/jobs/endpoint_pace.hpp"

#include <catch2/catch.hpp>

using namespace std::chrono_literals;
using pessoa::jobs::endpoint_pace;

TEST_CASE("endpoint pace: refusals of one round halve the requests once, and answers bring them back",
          "[jobs]") {
  endpoint_pace pace{8};
  const endpoint_pace::clock::time_point start{1h};
  for (int request = 0; request < 8; ++request)
    CHECK(pace.note_refusal(start, {}) > start + 100ms);
  CHECK(pace.allowed(start + 99ms) == 0);
  CHECK(pace.allowed(start + 100ms) == 4);
  pace.note_refusal(start + 100ms, {});
  CHECK(pace.allowed(start + 299ms) == 0);
  CHECK(pace.allowed(start + 300ms) == 2);
  for (int request = 0; request < 20; ++request)
    pace.note_answer();
  CHECK(pace.allowed(start + 300ms) == 8);
}

TEST_CASE(
    "endpoint pace: a long outage leaves one request each five seconds, unless the server asks for more time",
    "[jobs]") {
  endpoint_pace pace{8};
  endpoint_pace::clock::time_point now{1h};
  for (int round = 0; round < 100; ++round)
    pace.note_refusal(now += 5s, {});
  CHECK(pace.allowed(now + 4999ms) == 0);
  CHECK(pace.allowed(now + 5s) == 1);
  pace.note_refusal(now, 1min);
  CHECK(pace.allowed(now + 59s) == 0);
}

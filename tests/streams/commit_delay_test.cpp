#include "services/streams/worker/commit_delay.hpp"

#include <catch2/catch.hpp>

namespace pessoa::streams::test {

using namespace std::chrono_literals;

TEST_CASE(
    "streams: only a large backlog delays a commit, and never beyond an interval that the user has chosen",
    "[streams]") {
  CHECK(commit_delay(100ms, 50'000, 1000) == 900ms);
  CHECK(commit_delay(100ms, 1500, 1000) == 0ms);
  CHECK(commit_delay(100ms, 50'000, 60'000) == 0ms);
  CHECK(commit_delay(GENERATE(0ms, 20ms, 5000ms), 50'000, 1000) == 0ms);
}

} // namespace pessoa::streams::test

// Results do not depend on which part of the state is cached.
#include "schema/seams/random.hpp"
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

namespace {

topology every_stateful_operator() {
  topology app{"app"};
  const auto left = app.read<text, text>("left"), right = app.read<text, text>("right");
  const auto pair = [](const text& a, const text* b) { return a + "+" + (b != nullptr ? *b : ""); };
  const auto rekeyed =
      left.key_by("by-digit", [](const text& value) { return value.substr(value.size() - 1); });
  left.count("count").updates().write("out");
  left.left_join(right.to_table("table"), pair).write("out");
  left.left_join("join", right, {20ms, 30ms}, pair).write("out");
  left.window(hopping{40ms, 10ms, 15ms}).count("hopping").final().write("out");
  rekeyed.window(session{25ms, 40ms}).count("sessions").final().write("out");
  left.process<int, int>("timers",
                         [](process_context<text, int, int>& key, const text* value) {
                           key.state = key.state.value_or(0) + 1;
                           value != nullptr ? key.set_timer(key.time() + 30) : key.emit(*key.state);
                         })
      .write("out");
  return app;
}

texts run_seed(uint64_t seed, size_t memory_bytes, uint64_t restart_percent, uint64_t keys) {
  seeded_random input{seed}, restarts{seed + 1};
  test_driver driver{every_stateful_operator(),
                     {.partitions = 2, .settings = {.memory_bytes = memory_bytes}}};
  for (int64_t i = 0; i < 1200; ++i) {
    const auto key = std::string(input.below(2), '\0') + std::to_string(input.below(keys));
    const auto time = std::chrono::milliseconds{i * 5 / static_cast<int64_t>(keys / 4)
                                                + static_cast<int64_t>(input.below(60))};
    const auto value = input.below(10) == 0 ? std::nullopt : std::optional{std::to_string(i)};
    driver.send(input.below(3) == 0 ? "right" : "left", key, value, at(time));
    if (restarts.below(100) < restart_percent) driver.restart();
  }
  driver.finish();
  auto all = results(driver);
  std::ranges::sort(all);
  return all;
}

} // namespace

TEST_CASE("streams: neither a restart nor an empty cache changes a result", "[streams]") {
  const auto seed = static_cast<uint64_t>(GENERATE(1, 2, 3));
  const auto keys = static_cast<uint64_t>(GENERATE(4, 400));
  const auto expected = run_seed(seed, 64 << 20, 0, keys);
  REQUIRE(expected.size() > 2000);
  CHECK(run_seed(seed, 64 << 20, 100, keys) == expected);
  CHECK(run_seed(seed, 64 << 20, 1, keys) == expected);
  CHECK(run_seed(seed, 0, 0, keys) == expected);
}

} // namespace pessoa::streams::test

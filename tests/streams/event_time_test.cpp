// S10 and S11: event time behind a repartition, and idleness.
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

namespace {

const auto by_value = [](const text& value) { return value; };

topology counts_by_value() {
  topology app{"app"};
  app.read<text, text>("in")
      .key_by("by-value", by_value)
      .window(tumbling{1min, 10s})
      .count("n")
      .final()
      .write("out");
  return app;
}

} // namespace

TEST_CASE("streams: a fast task does not make the records of the others late", "[streams]") {
  test_driver driver{counts_by_value(), {.partitions = 4}};
  for (int64_t run = 0; run < 2000; run += 500)
    for (int32_t partition = 0; partition < 4; ++partition) {
      for (auto second = run; second < run + 500; ++second)
        driver.enqueue("in",
                       {.key = "k", .value = "v", .timestamp_ms = second * 1000, .partition = partition});
      driver.process();
    }
  driver.finish();
  int64_t counted = 0;
  for (const auto& window : driver.values<windowed<int64_t>>("out"))
    counted += window.value;
  CHECK(counted == 8000);
  CHECK(driver.metrics().late_records == 0);
}

TEST_CASE("streams: a silent partition holds time until it is idle, and again when it wakes", "[streams]") {
  test_driver driver{counts_by_value(), {.partitions = 2}};
  send_to(driver, "in", 0, "a", 1000);
  driver.advance(9s);
  send_to(driver, "in", 0, "a", 70'000);
  CHECK(results(driver).empty());
  driver.advance(1s);
  CHECK(results(driver) == texts{"a=0-60000:1@1000"});

  send_to(driver, "in", 1, "a", 2000);
  CHECK(driver.metrics().late_records == 1);
  send_to(driver, "in", 0, "a", 200'000);
  CHECK(results(driver).empty());
  send_to(driver, "in", 1, "b", 130'000);
  CHECK(results(driver) == texts{"a=60000-120000:1@70000"});
}

TEST_CASE("streams: a task whose window gets no records does not hold the next stage up", "[streams]") {
  topology app{"app"};
  app.read<text, text>("in")
      .key_by("by-value", by_value)
      .window(tumbling{10ms, 0ms})
      .count("n")
      .final()
      .key_by("all", [](const windowed<int64_t>&) { return "all"; })
      .window(tumbling{20ms, 0ms})
      .aggregate("total", int64_t{0},
                 [](int64_t& total, const windowed<int64_t>& count) { total += count.value; })
      .final()
      .write("out");
  test_driver driver{app, {.partitions = 4}};
  auto send_to_all = [&](int64_t time) {
    for (int32_t partition = 0; partition < 4; ++partition)
      send_to(driver, "in", partition, "one key", time);
  };
  send_to_all(5);
  send_to_all(15);
  send_to_all(29);
  CHECK(results(driver).empty());
  send_to_all(30);
  CHECK(results(driver) == texts{"all=0-20:8@15"});
}

TEST_CASE("streams: a stage may read its own repartition topic", "[streams]") {
  topology app{"app"};
  const auto in = app.read<text, text>("in");
  in.key_by("by-value", by_value).merge(in).window(tumbling{10ms, 0ms}).count("n").final().write("out");
  test_driver driver{app};
  driver.send("in", "k", "v", at(1ms));
  driver.send("in", "k", "v", at(10ms));
  CHECK(results(driver) == texts{"k=0-10:1@1", "v=0-10:1@1"});
}

TEST_CASE("streams: the last window closes by the wall clock only if that is asked for", "[streams]") {
  const bool asked = GENERATE(false, true);
  driver_options options{.partitions = GENERATE(1, 3)};
  if (asked) options.settings.close_when_idle = 2s;
  test_driver driver{counts_by_value(), options};
  send_to(driver, "in", 0, "a", 50'000);
  for (int second = 0; second < 19; ++second)
    driver.advance(1s);
  CHECK(results(driver).empty());
  driver.advance(1s);
  CHECK(results(driver) == (asked ? texts{"a=0-60000:1@50000"} : texts{}));

  driver.advance(1min);
  const auto commits = driver.metrics().commits;
  driver.advance(1h);
  CHECK(driver.metrics().commits == commits);
  // Time has stopped at the last result.
  send_to(driver, "in", 0, "a", 61'000);
  CHECK(driver.metrics().late_records == 0);
}

TEST_CASE("streams: when input resumes, idle tasks hold event time back for wait.after.idle.ms",
          "[streams]") {
  const auto wait = GENERATE(0s, 2s);
  driver_options options{.partitions = 3};
  options.settings.wait_after_idle = wait;
  test_driver driver{counts_by_value(), options};
  driver.advance(11s);
  send_to(driver, "in", 0, "a", 500'000);
  driver.advance(1s);
  send_to(driver, "in", 1, "a", 1'000);
  CHECK(driver.metrics().late_records == (wait == 0s ? 1 : 0));
  send_to(driver, "in", 1, "a", 500'000);
  CHECK(results(driver).empty());
  driver.advance(1s);
  CHECK(results(driver) == (wait == 0s ? texts{} : texts{"a=0-60000:1@1000"}));
}

} // namespace pessoa::streams::test

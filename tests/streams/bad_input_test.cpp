// Bad records, bad topologies and bad settings.
#include "services/streams/worker/topology_record.hpp"
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

using Catch::Contains;

namespace {

topology sums() {
  topology app{"app"};
  app.read<text, int>("in").aggregate("sum", 0, [](int& sum, int n) { sum += n; }).updates().write("out");
  return app;
}

} // namespace

TEST_CASE("streams: a bad record stops the application, is skipped, or becomes a dead letter", "[streams]") {
  const auto [bad, reason] = GENERATE(Catch::Generators::table<client::record, text>({
      {{.key = "k", .value = "1.5", .timestamp_ms = 1}, "expected an integer"},
      {{.key = "k", .value = "1", .timestamp_ms = -1}, "before 1970"},
      {{.key = "k", .value = "1", .timestamp_ms = 3'600'001}, "more than an hour ahead"},
      {{.key = text(4097, 'k'), .value = "1", .timestamp_ms = 1}, "its key has 4097 bytes"},
  }));
  const auto policy =
      GENERATE(bad_record_policy::stop, bad_record_policy::skip, bad_record_policy::dead_letter);
  test_driver driver{sums(), {.settings = {.on_bad_record = policy}, .wall_ms = 0}};
  driver.send("in", "k", 1);
  driver.enqueue("in", bad);
  driver.enqueue("in", {.key = "k", .value = "2"});
  if (policy == bad_record_policy::stop) {
    const auto why = failure_of([&] { driver.process(); });
    CHECK_THAT(why.message, Contains("topic in, partition 0, offset 1: ") && Contains(reason));
    CHECK_THAT(why.hint, Contains("on.bad.record"));
    CHECK(driver.values<int>("out") == std::vector{1});
    driver.restart();
    CHECK(failure_of([&] { driver.process(); }) == why);
    return;
  }
  driver.process();
  CHECK(driver.values<int>("out") == std::vector{1, 3});
  CHECK(driver.metrics().bad_records == 1);
  const auto dead = driver.records("app.dead");
  REQUIRE(dead.size() == (policy == bad_record_policy::dead_letter ? 1 : 0));
  for (const auto& letter : dead) {
    CHECK(std::tie(letter.key, letter.value) == std::tie(bad.key, bad.value));
    REQUIRE(letter.headers.size() == 5);
    CHECK(letter.headers[2] == client::header{"pessoa.offset", "1"});
    CHECK_THAT(*letter.headers[4].value, Contains(reason));
  }
}

TEST_CASE("streams: an exception of a function discards the transaction, whatever the policy", "[streams]") {
  topology app{"app"};
  const auto in = app.read<text, int>("in");
  in.write("out");
  in.map([](int n) { return n > 0 ? n : throw std::domain_error{"not positive"}; }).write("checked");
  test_driver driver{app, {.settings = {.on_bad_record = bad_record_policy::skip}}};
  CHECK_THAT(failure_of([&] { driver.send("in", "k", 0); }).message,
             Contains("topic in, partition 0, offset 0") && Contains("not positive"));
  CHECK(results(driver).empty());
}

TEST_CASE("streams: state above its limit names the record that made it so", "[streams]") {
  topology app{"app"};
  app.read<text, text>("in")
      .aggregate("all", text{}, [](text& all, const text& more) { all += more; })
      .updates()
      .map([](const text& all) { return all.size(); })
      .write("out");
  test_driver driver{app};
  driver.send("in", "k", text(600'000, 'x'));
  const auto why = failure_of([&] { driver.send("in", "k", text(600'000, 'x')); });
  CHECK(why.code == ec::message_too_large);
  CHECK_THAT(why.message, Contains("topic in, partition 0, offset 1") && Contains("'all'"));
}

TEST_CASE("streams: a timer that would fire for ever is refused", "[streams]") {
  topology app{"app"};
  app.read<text, text>("in")
      .process<int, int>("loop", [](auto& key, const text*) { key.set_timer(key.time()); })
      .write("out");
  test_driver driver{app};
  CHECK_THAT(failure_of([&] { driver.send("in", "k", ""); }).message,
             Contains("no later than the one that fired"));
}

TEST_CASE("streams: a topology that cannot run is refused with a remedy", "[streams]") {
  topology app{"app"}, other{"other"};
  const auto in = app.read<text, text>("in");
  auto refusal = [&] {
    const auto why = failure_of([&] { const test_driver driver{app}; });
    CHECK(!why.hint.empty());
    return why.message;
  };
  SECTION("a topic read twice") {
    app.read<text, text>("in").write("out");
    CHECK_THAT(refusal(), Contains("read twice"));
  }
  SECTION("a name used twice") {
    in.count("n").updates().count("n").updates().write("out");
    CHECK_THAT(refusal(), Contains("used twice"));
  }
  SECTION("a name with a dot") {
    in.count("a.b").updates().write("out");
    CHECK_THAT(refusal(), Contains("'a.b' cannot be"));
  }
  SECTION("windows with gaps") {
    in.window(hopping{1s, 2s, 0s}).count("n").final().write("out");
    CHECK_THAT(refusal(), Contains("advance by 2000 ms"));
  }
  SECTION("a negative grace") {
    in.window(tumbling{1s, -1s}).count("n").final().write("out");
    CHECK_THAT(refusal(), Contains("the grace of 'n' is -1000 ms"));
  }
  SECTION("an internal topic as output") {
    in.write("app.n.changelog");
    CHECK_THAT(refusal(), Contains("reserved"));
  }
  SECTION("two topologies") {
    in.merge(other.read<text, text>("more")).write("out");
    CHECK_THAT(refusal(), Contains("two topologies"));
  }
}

TEST_CASE(
    "streams: the inputs of a stage need equal partition counts, and a repartition takes its neighbour's",
    "[streams]") {
  topology app{"app"};
  const auto orders = app.read<text, text>("orders"), users = app.read<text, text>("users");
  const std::map<text, int32_t> partitions{{"orders", 6}, {"users", 2}};
  SECTION("direct") {
    orders.merge(users).write("out");
    const auto why = count_tasks(*plan::make(app.internals()).value(), partitions).error();
    CHECK_THAT(why.message, Contains("orders and users") && Contains("6 and 2 partitions"));
    CHECK_THAT(why.hint, Contains("key_by"));
  }
  SECTION("repartitioned") {
    orders.key_by("by-user", [](const text& user) { return user; }).merge(users).write("out");
    CHECK(count_tasks(*plan::make(app.internals()).value(), partitions).value() == std::vector{6, 2});
  }
}

TEST_CASE("streams: a changed or vanished name is refused with the difference, unless it is forgotten",
          "[streams]") {
  auto record_of = [](const topology& app, int32_t partitions = 2) {
    const auto made = plan::make(app.internals()).value();
    return std::pair{made, topology_record::of(*made, {partitions})};
  };
  auto counting = [](const text& name, std::chrono::seconds size) {
    topology app{"app"};
    app.read<text, text>("in").window(tumbling{size, 0s}).count(name).final().write("out");
    return app;
  };
  topology_record stored;
  for (const auto& written : topology_record{}.changes_to(record_of(counting("n", 1s)).second))
    stored.apply({"app.topology", 0, 0, 0, written.key, written.value, {}}).value();
  auto check = [&](const auto& next) { return stored.check_successor(next.second, *next.first); };

  CHECK(stored.changes_to(record_of(counting("n", 1s)).second).empty());
  CHECK_THAT(check(record_of(counting("n", 2s))).error().message,
             Contains("n was: tumbling window, size 1000 ms") && Contains("size 2000 ms"));
  CHECK_THAT(check(record_of(counting("n", 1s), 3)).error().message, Contains("3 partitions"));
  auto renamed = counting("m", 2s);
  CHECK_THAT(check(record_of(renamed)).error().message, Contains("n is:  gone"));
  renamed.forget("n");
  CHECK(check(record_of(renamed)).ok());
  CHECK(stored.apply({"app.topology", 0, 0, 0, "n", R"({"version":2})", {}}).error().code
        == ec::unsupported_version);
  CHECK(stored.apply({"app.topology", 0, 0, 0, "n", "[", {}}).error().code == ec::invalid_config);
}

TEST_CASE("streams: settings are checked by name", "[streams]") {
  settings given;
  given.set("on.bad.record", "dead-letter").value();
  given.set("close.when.idle.ms", "250").value();
  CHECK(given.on_bad_record == bad_record_policy::dead_letter);
  CHECK(given.close_when_idle == 250ms);
  given.set("commit.interval.ms", "2s").value();
  given.set("memory.bytes", "16MB").value();
  CHECK(given.commit_interval == 2000ms);
  CHECK(given.memory_bytes == 16'000'000);
  CHECK_THAT(given.set("memory.bytes", "1").error().hint, Contains("from 1048576"));
  CHECK_THAT(given.set("commit.interval", "1").error().hint, Contains("commit.interval.ms"));
}

} // namespace pessoa::streams::test

// S1 to S9, with the examples of docs/reference/stream-semantics.md.
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

namespace {

struct order {
  text shop;
  int64_t cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(order, shop, cents)

const auto concatenate = [](const text& left, const text& right) { return left + right; };
const auto concatenate_any = [](const text& left, const text* right) {
  return left + (right != nullptr ? *right : "?");
};

} // namespace

TEST_CASE("streams: the oldest record goes first, on ties a table, then by topic name", "[streams]") {
  topology app{"app"};
  const auto rows = app.read<text, text>("z-rows").to_table("rows");
  app.read<text, text>("b").merge(app.read<text, text>("a")).left_join(rows, concatenate_any).write("out");
  test_driver driver{app};
  driver.enqueue("b", {.key = "k", .value = "b1", .timestamp_ms = 1});
  driver.enqueue("b", {.key = "k", .value = "b2", .timestamp_ms = 5});
  driver.enqueue("a", {.key = "k", .value = "a", .timestamp_ms = 5});
  driver.enqueue("z-rows", {.key = "k", .value = "R", .timestamp_ms = 5});
  driver.process();
  CHECK(results(driver) == texts{"k=b1?@1", "k=aR@5", "k=b2R@5"});
}

TEST_CASE("streams: combine folds the records of a commit by key", "[streams]") {
  const auto initial = [](const text& word) { return std::string_view{word}.substr(0, 1); };
  const auto append = [](text& words, const text& word) { words += word; };
  topology app{"app"};
  app.read<unkeyed, text>("in").combine<text>(initial, append).write("out");
  test_driver driver{app};
  driver.enqueue("in", {.value = "b1", .timestamp_ms = 7});
  driver.enqueue("in", {.value = "a1", .timestamp_ms = 1});
  driver.enqueue("in", {.value = "b2", .timestamp_ms = 3});
  driver.process();
  CHECK(results(driver) == texts{"null=b1b2@7", "null=a1@1"});
  driver.enqueue("in", {.value = "b3", .headers = {{"trace", "3"}}, .timestamp_ms = 4});
  driver.enqueue("in", {.value = "b4", .headers = {{"trace", "4"}}, .timestamp_ms = 4});
  driver.process();
  const auto later = driver.records("out");
  REQUIRE(later.size() == 1);
  CHECK(later.front().value == "b3b4");
  CHECK(later.front().headers == std::vector<client::header>{{"trace", "4"}});

  topology windows{"app"};
  windows.read<unkeyed, text>("in")
      .combine<text>(initial, append)
      .key_by("by-word", [](const text& word) { return word; })
      .window(tumbling{std::chrono::seconds{1}, std::chrono::seconds{0}})
      .count("n")
      .final()
      .write("out");
  CHECK_THROWS_WITH(test_driver{windows}, Catch::Contains("combine() stands before a window"));
}

TEST_CASE("streams: stateless operators keep key, time and headers, also through a repartition",
          "[streams]") {
  topology app{"app"};
  const auto orders = app.read<unkeyed, order>("in").filter([](const order& o) { return o.cents > 0; });
  orders.map(&order::cents).write("out");
  orders.key_by("by-shop", &order::shop)
      .flat_map([](const text& shop, const order& o) {
        return std::vector{shop, std::to_string(o.cents)};
      })
      .write("words");
  test_driver driver{app, {.partitions = 3}};
  const std::vector<client::header> headers{{"trace", "7"}, {"empty", std::nullopt}};
  driver.enqueue("in", {.value = R"({"shop":"Porto","cents":5})", .headers = headers, .timestamp_ms = 9});
  driver.send("in", "x", order{"Faro", 0});
  CHECK(results(driver) == texts{"null=5@9"});
  const auto words = driver.records("words");
  REQUIRE(words.size() == 2);
  CHECK(words[0] == client::record{"Porto", "Porto", headers, 9});
  CHECK(words[1].value == "5");
}

TEST_CASE("streams: an aggregate emits for each record with the greatest time, and skips nulls",
          "[streams]") {
  topology app{"app"};
  app.read<std::optional<text>, std::optional<int>>("in")
      .aggregate("sum", 0, [](int& sum, int n) { sum += n; })
      .updates()
      .write("out");
  test_driver driver{app};
  driver.send("in", "k", 1, at(5ms));
  driver.send("in", std::nullopt, 1);
  driver.send("in", "k", std::nullopt);
  driver.send("in", "k", 2, at(3ms));
  CHECK(results(driver) == texts{"k=1@5", "k=3@5"});
  CHECK(driver.metrics().null_records == 2);
  CHECK(driver.metrics().records_read == 4);
}

TEST_CASE("streams: nulls pass only types that can hold them", "[streams]") {
  topology app{"app"};
  app.read<text, text>("strict").write("out");
  app.read<std::optional<text>, std::optional<text>>("lax").write("out");
  test_driver driver{app};
  for (const auto* topic : {"strict", "lax"}) {
    driver.send(topic, std::nullopt, "v");
    driver.send(topic, "k", std::nullopt);
  }
  CHECK(results(driver) == texts{"null=v@0", "k=null@0"});
  CHECK(driver.metrics().null_records == 2);
}

TEST_CASE("streams: a window closes once, by the time of any key, and later records are late", "[streams]") {
  topology app{"app"};
  const auto windows = app.read<text, text>("in").window(tumbling{.size = 10ms, .grace = 2ms}).count("n");
  windows.final().write("out");
  windows.updates().write("updates");
  windows.late().write("late");
  test_driver driver{app};
  driver.send("in", "a", "", at(7ms));
  driver.send("in", "b", "", at(11ms));
  driver.send("in", "a", "", at(3ms));
  CHECK(results(driver).empty());
  driver.send("in", "b", "", at(12ms));
  CHECK(results(driver) == texts{"a=0-10:2@7"});
  driver.send("in", "a", "x", at(9ms));
  CHECK(results(driver, "late") == texts{"a=x@9"});
  CHECK(results(driver, "updates") == texts{"a=0-10:1@7", "b=10-20:1@11", "a=0-10:2@7", "b=10-20:2@12"});
  CHECK(driver.metrics().late_records == 1);
  driver.finish();
  CHECK(results(driver) == texts{"b=10-20:2@12"});
}

TEST_CASE("streams: a record enters those of its hopping windows that are open", "[streams]") {
  topology app{"app"};
  app.read<text, text>("in")
      .window(hopping{.size = 10ms, .advance = 5ms, .grace = 0ms})
      .count("n")
      .updates()
      .write("out");
  test_driver driver{app};
  driver.send("in", "k", "", at(2ms));
  driver.send("in", "k", "", at(12ms));
  driver.send("in", "k", "", at(7ms));
  CHECK(results(driver) == texts{"k=0-10:1@2", "k=5-15:1@12", "k=10-20:1@12", "k=5-15:2@12"});
  CHECK(driver.metrics().late_records == 0);
}

TEST_CASE("streams: a record between two sessions merges them", "[streams]") {
  topology app{"app"};
  const auto append = [](text& all, const text& more) { all += more; };
  const auto sessions = app.read<text, text>("in")
                            .window(session{.gap = 5ms, .grace = 10ms})
                            .aggregate("s", text{}, append, append);
  sessions.final().write("out");
  sessions.late().write("late");
  test_driver driver{app};
  driver.send("in", "k", "a", at(10ms));
  driver.send("in", "k", "b", at(20ms));
  driver.send("in", "k", "c", at(15ms));
  driver.send("in", "other", "", at(35ms));
  CHECK(results(driver).empty());
  driver.send("in", "other", "", at(36ms));
  CHECK(results(driver) == texts{"k=10-20:\"abc\"@20"});
  driver.send("in", "k", "d", at(20ms));
  CHECK(results(driver, "late") == texts{"k=d@20"});
}

TEST_CASE("streams: a table join uses the present row, and null deletes it", "[streams]") {
  topology app{"app"};
  const auto names = app.read<text, text>("users").to_table("names");
  const auto orders = app.read<std::optional<text>, text>("orders");
  orders.join(names, concatenate).write("out");
  orders.left_join(names, concatenate_any).write("all");
  test_driver driver{app};
  driver.send("users", "7", "Ana", at(9ms));
  driver.send("orders", "7", "a", at(2ms));
  driver.send("users", "7", std::nullopt, at(3ms));
  driver.send("orders", "7", "b", at(4ms));
  driver.send("orders", std::nullopt, "c", at(5ms));
  CHECK(results(driver) == texts{"7=aAna@2"});
  CHECK(results(driver, "all") == texts{"7=aAna@2", "7=b?@4", "null=c?@5"});
}

TEST_CASE("streams: a left join emits an unmatched record only when no match can come", "[streams]") {
  topology app{"app"};
  const auto joined = app.read<text, text>("left").left_join("j", app.read<text, text>("right"),
                                                             {.within = 5ms, .grace = 2ms}, concatenate_any);
  joined.write("out");
  joined.late_right().write("late");
  test_driver driver{app};
  driver.send("left", "a", "1", at(10ms));
  driver.send("left", "b", "2", at(10ms));
  driver.send("right", "a", "x", at(15ms));
  driver.send("right", "b", "y", at(17ms));
  CHECK(results(driver) == texts{"a=1x@15"});
  driver.send("right", "b", "z", at(14ms));
  CHECK(results(driver, "late") == texts{"b=z@14"});
  driver.send("right", "c", "", at(18ms));
  CHECK(results(driver) == texts{"b=2?@10"});
}

TEST_CASE("streams: process keeps a value and a timer for each key", "[streams]") {
  topology app{"app"};
  app.read<text, text>("in")
      .process<int, text>("silence",
                          [](process_context<text, int, text>& key, const text* beat) {
                            if (beat == nullptr) {
                              key.emit(key.key() + " silent after " + std::to_string(*key.state));
                              return key.state.reset();
                            }
                            key.state = key.state.value_or(0) + 1;
                            *beat == "bye" ? key.cancel_timer() : key.set_timer(key.time() + 10);
                          })
      .write("out");
  test_driver driver{app};
  driver.send("in", "a", "", at(0ms));
  driver.send("in", "a", "", at(9ms));
  driver.send("in", "b", "", at(10ms));
  driver.send("in", "b", "bye", at(18ms));
  CHECK(results(driver).empty());
  SECTION("another key's record fires the timer") { driver.send("in", "c", "", at(25ms)); }
  SECTION("the key's own record comes after its timer") { driver.send("in", "a", "", at(25ms)); }
  CHECK(results(driver) == texts{"a=a silent after 2@19"});
}

TEST_CASE("streams: metrics have Prometheus's format", "[streams]") {
  const auto page = to_prometheus({.records_read = 7, .lag = 3}, "a\"b");
  CHECK_THAT(page, Catch::Contains("# TYPE pessoa_streams_records_read_total "
                                   "counter\npessoa_streams_records_read_total{application=\"a\\\"b\"} 7\n"));
  CHECK_THAT(page, Catch::Contains("# TYPE pessoa_streams_lag gauge\n"));
}

} // namespace pessoa::streams::test

// Aggregates over tables, through the typed API (S12).
#include "schema/seams/random.hpp"
#include "services/streams/core/plan.hpp"
#include "tests/streams/orders_fixture.hpp"
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

namespace {

struct sale {
  std::string shop;
  int64_t cents = 0;
};
PESSOA_FLAT_JSON(sale, shop, cents)

void add_cents(int64_t& sum, const sale& each) { sum += each.cents; }
void subtract_cents(int64_t& sum, const sale& each) { sum -= each.cents; }

topology sales_by_shop() {
  topology app{"app"};
  app.read_table<text, sale>("rows", "sales")
      .group_by("by-shop", &sale::shop)
      .aggregate("totals", int64_t{0}, add_cents, subtract_cents)
      .updates()
      .write("out");
  return app;
}

} // namespace

TEST_CASE("tables: an aggregate follows updates, moves and deletions", "[streams]") {
  test_driver driver{sales_by_shop()};
  driver.send("sales", "1", sale{"Porto", 5}, at(1ms));
  driver.send("sales", "2", sale{"Porto", 7}, at(2ms));
  CHECK(results(driver) == texts{"Porto=5@1", "Porto=12@2"});
  driver.send("sales", "1", sale{"Porto", 6}, at(3ms));
  driver.send("sales", "1", sale{"Porto", 6}, at(4ms));
  driver.send("sales", "9", std::nullopt, at(4ms));
  CHECK(results(driver) == texts{"Porto=13@3"});
  driver.restart();
  driver.send("sales", "2", sale{"Faro", 7}, at(5ms));
  CHECK(results(driver) == texts{"Faro=7@5", "Porto=6@5"});
  driver.send("sales", "2", sale{"Faro", 8}, at(6ms));
  driver.send("sales", "1", std::nullopt, at(7ms));
  CHECK(results(driver) == texts{"Faro=8@6", "Porto=null@7"});
}

TEST_CASE("tables: deleted rows and empty groups leave no state", "[streams]") {
  test_driver driver{sales_by_shop()};
  driver.send("sales", "0", sale{"Porto", 1});
  driver.send("sales", "0", std::nullopt);
  const auto before = driver.stored_bytes();
  for (int i = 0; i < 20; ++i)
    driver.send("sales", i, sale{std::to_string(i), 1});
  for (int i = 0; i < 20; ++i)
    driver.send("sales", i, std::nullopt);
  CHECK(driver.stored_bytes() == before);
}

TEST_CASE("tables: one table has several groupings and aggregates", "[streams]") {
  topology app{"app"};
  const auto rows = app.read_table<int, sale>("rows", "sales");
  const auto shops = rows.group_by("by-shop", &sale::shop);
  shops.count("count").updates().write("counts");
  shops.aggregate("totals", int64_t{0}, add_cents, subtract_cents).updates().write("sums");
  rows.group_by(
          "large",
          [](int key, const sale& each) { return each.cents > 9 ? std::optional{key % 2} : std::nullopt; })
      .count("large-count")
      .updates()
      .write("large");
  test_driver driver{app};
  driver.send("sales", 3, sale{"Porto", 5});
  driver.send("sales", 3, sale{"Porto", 10});
  driver.send("sales", 3, sale{"Porto", 2});
  CHECK(results(driver, "counts") == texts{"Porto=1@0", "Porto=1@0", "Porto=1@0"});
  CHECK(results(driver, "sums") == texts{"Porto=5@0", "Porto=10@0", "Porto=2@0"});
  CHECK(results(driver, "large") == texts{"1=1@0", "1=null@0"});
}

TEST_CASE("tables: a bad record stops the worker, or retracts its row", "[streams]") {
  test_driver stops{sales_by_shop()};
  stops.enqueue("sales", {.key = "1", .value = R"({"shop":"Porto","cents":5})"});
  const auto why = failure_of([&] { stops.send("sales", "1", "nonsense"); });
  CHECK_THAT(why.message, Catch::StartsWith("topic sales, partition 0, offset 1: it cannot be decoded"));
  CHECK(stops.waiting_records({"sales", 0}) == 1);

  test_driver skips{sales_by_shop(), {.settings = {.on_bad_record = bad_record_policy::dead_letter}}};
  skips.send("sales", "1", sale{"Porto", 5});
  skips.send("sales", "1", "nonsense");
  skips.send("sales", std::nullopt, sale{"Porto", 5});
  CHECK(results(skips) == texts{"Porto=5@0", "Porto=null@0"});
  skips.restart();
  skips.process();
  CHECK(skips.records("app.dead").size() == 1);
  CHECK(skips.metrics().missing_rows == 1);
  CHECK(skips.metrics().bad_rows == 0);
  CHECK(skips.metrics().null_records == 1);
  skips.send("sales", "1", sale{"Porto", 6});
  CHECK(skips.metrics().missing_rows == 0);
}

TEST_CASE("tables: a row that cannot be stored stops an aggregate under any policy", "[streams]") {
  test_driver driver{sales_by_shop(), {.settings = {.on_bad_record = bad_record_policy::skip}}};
  const bool has_long_key = GENERATE(false, true);
  const auto why = failure_of([&] {
    driver.send("sales", text(has_long_key ? 5000 : 1, 'k'),
                R"({"shop":"Porto","cents":5})" + text(has_long_key ? 0 : 600'000, ' '));
  });
  CHECK(why.code == ec::message_too_large);
  CHECK_THAT(why.message, Catch::Contains(has_long_key ? "its key has 5000 bytes" : "more than 1 MiB"));
}

TEST_CASE("tables: a key in two partitions stops the application under any policy", "[streams]") {
  test_driver driver{sales_by_shop(),
                     {.partitions = 2, .settings = {.on_bad_record = bad_record_policy::skip}}};
  send_to(driver, "sales", 0, R"({"shop":"Porto","cents":5})", 0);
  const auto why = failure_of([&] { send_to(driver, "sales", 1, R"({"shop":"Porto","cents":5})", 0); });
  CHECK_THAT(why.message, Catch::Contains("the key 'k' of topic sales is in partitions 0 and 1"));
  CHECK_THAT(why.hint, Catch::Contains("pessoa topic copy sales NEW"));
}

TEST_CASE("tables: after a change of group_by's function, a row retracts what it has added", "[streams]") {
  text prefix = "old ";
  test_driver driver{order_totals([&prefix](const customer_order& each) { return prefix + each.customer; })};
  driver.send("orders", "1", "ana:5");
  driver.send("orders", "2", "ana:7");
  prefix = "new ";
  driver.restart();
  CHECK(driver.metrics().lag == 2);
  driver.send("orders", "2", "ana:8"); // before the sweep gets to its row
  latest_values output;
  apply_records(output, driver.records("out"));
  CHECK(output == latest_values{{"new ana", "13"}});
  CHECK(driver.metrics().lag == 0);
}

TEST_CASE("tables: a row that turns bad later is counted, and comes back", "[streams]") {
  text group = "PT";
  test_driver driver{order_totals([&group](const customer_order&) { return group; })};
  const auto restart_with = [&](const text& next) {
    group = next;
    driver.restart();
    driver.process();
  };
  driver.send("orders", "1", "ana:5");
  restart_with(text(5000, 'k'));
  restart_with(text(5000, 'k'));
  CHECK(driver.metrics().bad_rows == 1);
  CHECK(driver.metrics().missing_rows == 1);
  restart_with("ES");
  CHECK(driver.metrics().missing_rows == 0);
  CHECK(results(driver) == texts{"PT=5@0", "PT=null@0", "ES=5@0"});
}

TEST_CASE("tables: many rows are refreshed in commits of bounded size", "[streams]") {
  text group = "PT";
  test_driver driver{order_totals([&group](const customer_order&) { return group; }),
                     {.settings = {.memory_bytes = 256 << 10}}};
  for (int i = 1; i <= 3000; ++i)
    driver.enqueue("orders", {.key = std::to_string(i), .value = "ana:" + std::to_string(i)});
  driver.process();
  const auto commits = driver.metrics().commits;
  group = "ES";
  driver.restart();
  driver.process();
  CHECK(driver.metrics().commits > commits + 20);
  latest_values output;
  apply_records(output, driver.records("out"));
  CHECK(output == latest_values{{"ES", "4501500"}});
}

TEST_CASE("tables: after random changes and restarts, the output equals a plain computation", "[streams]") {
  seeded_random random{static_cast<uint64_t>(GENERATE(range(1, 7)))};
  const auto pick = [&random](uint64_t count) { return std::to_string(random.below(count)); };
  int64_t least = 0;
  test_driver driver{
      order_totals([&least](const customer_order& each) { return customer_from(least, each); }),
      {.partitions = 3,
       .settings = {.memory_bytes = random.below(2) * (size_t{64} << 20),
                    .on_bad_record = bad_record_policy::skip}}};
  latest_values orders, output;
  for (int round = 0; round < 150; ++round) {
    for (auto changes = random.below(6); changes > 0; --changes) {
      client::record order{.key = pick(30), .value = pick(6) + ":" + pick(12)};
      if (random.below(5) == 0) order.value.reset();
      if (random.below(20) == 0) order.value = "nonsense";
      apply_records(orders, {order});
      driver.enqueue("orders", order);
    }
    if (random.below(10) == 0) {
      least = static_cast<int64_t>(random.below(6));
      driver.restart();
    }
    driver.process();
    apply_records(output, driver.records("out"));
    REQUIRE(output == select_from(orders, least));
  }
  CHECK(driver.metrics().records_written > 200);
}

TEST_CASE("tables: a table needs a use, and its definition names its aggregates", "[streams]") {
  topology app{"app"};
  const auto rows = app.read_table<text, sale>("rows", "sales");
  CHECK_THAT(failure_of([&] { const test_driver driver{app}; }).message,
             Catch::Contains("nothing uses the table"));
  rows.group_by("by-shop", &sale::shop).count("n").updates().write("out");
  const auto made = plan::make(app.internals()).value();
  CHECK(made->find("rows")->definition == "rows of a table; codec version 1; grouped by by-shop for n");
  CHECK(made->find("by-shop")->definition == "groups of the table rows");
  CHECK(made->find("n")->definition == "aggregate of the groups by-shop; codec version 1");
}

} // namespace pessoa::streams::test

// Rows that follow their joined tables, and groups with entries and withdrawn results.
#include "schema/seams/random.hpp"
#include "tests/streams/orders_fixture.hpp"
#include "tests/streams/streams_fixture.hpp"

namespace pessoa::streams::test {

TEST_CASE("tables: a changed joined row revises the rows that looked for it", "[streams]") {
  customers table;
  test_driver driver{orders_with_land(table)};
  driver.send("orders", "1", "ana:5", at(1ms));
  driver.send("orders", "2", "rui:7", at(2ms));
  CHECK(results(driver) == texts{"1=null@1", "2=null@2"});
  table.move("ana", "PT");
  driver.process();
  CHECK(results(driver) == texts{"1=PT:5@2"}); // later than the result that it replaces
  table.move("ana", "PT");
  driver.process();
  CHECK(results(driver).empty());
  driver.send("orders", "1", "rui:5", at(3ms));
  table.move("ana", "ES");
  driver.process();
  CHECK(results(driver) == texts{"1=null@3"});
}

TEST_CASE("tables: a task waits for a new round when it opens and after a reload, and then sweeps",
          "[streams]") {
  customers table{{{"ana", "PT"}}};
  test_driver driver{totals_by_land(table)};
  driver.send("orders", "1", "ana:5");
  CHECK(results(driver) == texts{"PT=5/5@0"});
  table.answers_rounds = false;
  table.changes->begin_round();
  GENERATE(false, true) ? driver.restart() : table.changes->begin_reload();
  table.changes->end_round();
  table.lands["ana"] = "ES";
  driver.send("orders", "2", "bia:1");
  CHECK(results(driver).empty());
  CHECK(driver.waiting_records({"orders", 0}) == 1);
  CHECK(driver.metrics().lag > 0);
  table.run_round();
  driver.process();
  CHECK(results(driver) == texts{"ES=5/5@0", "PT=null@0"});
  CHECK(driver.metrics().lag == 0);
}

TEST_CASE("tables: each task gets each changed key, and a long queue becomes a sweep", "[streams]") {
  const customers table;
  detail::join_changes::subscription fast{table.changes, {}}, slow{table.changes, {}};
  CHECK((fast.take_sweep() && slow.take_sweep()));
  table.changes->key_changed(7);
  table.changes->key_changed(7);
  CHECK(fast.take_key() == 7U);
  CHECK_FALSE(fast.take_key());
  table.changes->key_changed(7);
  CHECK(fast.take_key() == 7U);
  CHECK(slow.take_key() == 7U);
  CHECK(slow.backlog() == 0);
  size_t taken = 0;
  for (uint64_t key = 0; key <= detail::join_changes::queued_keys_max; ++key) {
    table.changes->key_changed(key);
    taken += fast.take_key() == key ? 1 : 0;
  }
  CHECK(taken == detail::join_changes::queued_keys_max + 1);
  CHECK_FALSE(fast.take_sweep());
  CHECK_FALSE(slow.take_key());
  CHECK(slow.take_sweep());
}

TEST_CASE("tables: a row that turns bad later is counted, and comes back", "[streams]") {
  customers table{{{"ana", "PT"}}};
  test_driver driver{totals_by_land(table)};
  driver.send("orders", "1", "ana:5");
  table.move("ana", "?");
  driver.process();
  driver.restart();
  table.changes->set_missing_rows(2);
  driver.process();
  CHECK(driver.metrics().bad_rows == 1);
  CHECK(driver.metrics().missing_rows == 3);
  table.move("ana", "ES");
  driver.process();
  CHECK(driver.metrics().missing_rows == 2);
  CHECK(results(driver) == texts{"PT=5/5@0", "PT=null@0", "ES=5/5@0"});
}

TEST_CASE("tables: a result that cannot be computed is withdrawn under its record key", "[streams]") {
  const customers table{{{"ana", "PT"}}};
  test_driver driver{over_orders(joined_orders(table, true), sum_and_least("land "))};
  driver.send("orders", "1", "ana:5");
  driver.send("orders", "2", "ana:8");
  driver.restart();
  driver.send("orders", "3", "ana:0");
  CHECK(results(driver) == texts{"land PT=5/5@0", "land PT=null@0"});
  CHECK(driver.metrics().withdrawn_results == 1);
  CHECK(driver.metrics().missing_results == 1);
  driver.send("orders", "1", std::nullopt);
  CHECK(results(driver) == texts{"land PT=8/0@0"});
  CHECK(driver.metrics().missing_results == 0);
}

TEST_CASE("tables: the only group exists without rows", "[streams]") {
  const customers table{{{"ana", "all"}}};
  auto rows = joined_orders(table, true);
  auto groups = sum_and_least();
  rows.only_group = "all";
  groups.keeps_empty_group = true;
  test_driver driver{over_orders(rows, groups), {.wall_ms = 0}};
  driver.process();
  driver.send("orders", "1", "ana:5");
  driver.send("orders", "1", std::nullopt);
  CHECK(results(driver) == texts{"all=0/none@0", "all=5/5@0", "all=0/none@0"});
}

TEST_CASE("tables: without aggregates, a row that cannot be stored is written with a warning", "[streams]") {
  customers table{{{"ana", "PT"}}};
  texts log;
  test_driver driver{orders_with_land(table),
                     {.settings = {.log = [&](const text& line) { log.push_back(line); }}}};
  const bool has_long_key = GENERATE(false, true);
  const text key(has_long_key ? 5000 : 1, 'k'), padding(has_long_key ? 0 : 600'000, ' ');
  driver.send("orders", key, "ana:1");
  driver.send("orders", key, "ana:2" + padding);
  table.move("ana", "ES");
  driver.send("orders", "other", std::nullopt);
  driver.send("orders", key, std::nullopt);
  const bool is_expected =
      results(driver)
      == texts{key + "=PT:1@0", key + "=PT:2" + padding + "@0", "other=null@0", key + "=null@0"};
  CHECK(is_expected);
  REQUIRE(log.size() == 1);
  CHECK_THAT(log.front(), Catch::Contains("does not follow the joined tables"));
}

TEST_CASE("tables: a key with many rows is revised in commits of bounded size", "[streams]") {
  customers table{{{"ana", "PT"}}};
  test_driver driver{totals_by_land(table), {.settings = {.memory_bytes = 256 << 10}}};
  for (int i = 1; i <= 3000; ++i)
    driver.enqueue("orders", {.key = std::to_string(i), .value = "ana:" + std::to_string(i)});
  driver.process();
  const auto commits = driver.metrics().commits;
  table.move("ana", "ES");
  driver.process();
  CHECK(driver.metrics().commits > commits + 20);
  latest_values output;
  apply_records(output, driver.records("out"));
  CHECK(output == latest_values{{"ES", "4501500/1"}});
}

TEST_CASE("tables: after random changes and restarts, the output equals a plain computation", "[streams]") {
  seeded_random random{static_cast<uint64_t>(GENERATE(range(1, 7)))};
  const bool has_groups = GENERATE(true, false);
  const auto pick = [&random](uint64_t count) { return std::to_string(random.below(count)); };
  customers table;
  test_driver driver{has_groups ? totals_by_land(table) : orders_with_land(table),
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
    if (random.below(3) == 0) table.move(pick(6), random.below(8) == 0 ? "?" : "land" + pick(3));
    if (random.below(10) == 0) {
      table.lands.erase(pick(6));
      driver.restart();
    }
    driver.process();
    apply_records(output, driver.records("out"));
    REQUIRE(output == select_from(orders, table, has_groups));
  }
  CHECK(driver.metrics().records_written > 200);
}

} // namespace pessoa::streams::test

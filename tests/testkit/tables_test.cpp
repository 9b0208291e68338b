// Applications over tables recover on real nodes: from kills, moved offsets, changed statements and missed deletions.
#include "services/streams/core/statement_tag.hpp"
#include "tests/streams/orders_fixture.hpp"
#include "tests/testkit/programs.hpp"

#include <random>

namespace pessoa::testkit::programs {

namespace {

using streams::test::latest_values;
using streams::test::totals_by_customer;

struct shop_fixture {
  latest_values orders;
  std::string log;
  streams::metrics latest;
  result<void> ended;
  int reports = 0, workers = 0;
  std::chrono::milliseconds commit_interval = streams::settings{}.commit_interval;
  world w;

  explicit shop_fixture(int32_t partitions = 2, const world_options& options = {.nodes = 1}) : w(options) {
    w.create_topic("orders", partitions,
                   {{"cleanup.policy", "compact"},
                    {"delete.retention.ms", "20000"},
                    {"max.compaction.lag.ms", "5000"},
                    {"segment.ms", "5000"}});
  }

  void write(const std::vector<record>& records) {
    auto writer = client::producer::create(w.cluster()).value();
    for (const auto& each : records)
      writer.send("orders", each);
    writer.flush(2min).value();
    streams::test::apply_records(orders, records);
  }

  task start(const streams::topology& app, const program_options& options = {}) {
    const auto body = [this, app](const std::stop_token& stop) {
      streams::settings settings{.on_bad_record = streams::bad_record_policy::skip};
      settings.commit_interval = commit_interval;
      settings.log = [this](const std::string& line) { log += line + "\n"; };
      settings.on_metrics = [this](const streams::metrics& now) {
        if (now.tasks == 0) return;
        latest = now;
        ++reports;
      };
      return streams::run(app, connect_to(w), settings, stop);
    };
    return w.spawn("worker" + std::to_string(++workers), body, options);
  }

  // For one worker.
  void await_quiet() {
    int seen = reports, quiet = 0;
    const auto is_quiet = [&] {
      if (std::exchange(seen, reports) != reports)
        quiet = latest.running_tasks == latest.tasks && latest.lag == 0 ? quiet + 1 : 0;
      return quiet == 3;
    };
    INFO(log);
    REQUIRE(w.run_until(is_quiet, 2min));
  }

  void stop(const task& worker) {
    worker.request_stop();
    REQUIRE(w.run_until([&] { return worker.ended(); }, 20s));
  }

  void run_to_end(const streams::topology& app) {
    log.clear();
    const auto worker = start(app);
    await_quiet();
    stop(worker);
  }

  client::error failure_of(const streams::topology& app) {
    const auto worker = w.spawn("failing", [this, app] { ended = streams::run(app, connect_to(w)); });
    REQUIRE(w.run_until([&] { return worker.ended(); }, 1min));
    REQUIRE_FALSE(ended.ok());
    return ended.error();
  }

  latest_values output() {
    latest_values out;
    streams::test::apply_records(out, w.read("out"));
    return out;
  }
  [[nodiscard]] latest_values expected() const { return streams::test::select_from(orders); }

  void await_compaction_of(const std::string& key) {
    const auto has_key = [&] {
      const auto all = w.read("orders");
      return std::any_of(all.begin(), all.end(), [&](const record& each) { return each.key == key; });
    };
    for (int i = 0; i < 60 && has_key(); ++i) {
      write({{.key = "filler", .value = "ana:" + std::to_string(100 + i)}});
      w.run_for(6s);
    }
    REQUIRE_FALSE(has_key());
  }
};

} // namespace

TEST_CASE("tables on nodes: the output equals a plain computation after kills of workers and a node") {
  const auto seed = GENERATE(from_range(seeds(1)));
  shop_fixture shop{3, {.seed = seed}};
  std::mt19937_64 random{shop.w.seed()};
  const auto pick = [&random](uint64_t count) { return std::to_string(random() % count); };
  shop.start(totals_by_customer(), {.restart = 1s});
  const auto second = shop.start(totals_by_customer(), {.restart = 1s});
  shop.w.at(4s, kill(program("worker1")));
  shop.w.at(8s, kill(coordinator("app")), 3s);
  shop.w.at(16s, power(program("worker2")));
  for (int i = 0; i < 80; ++i) {
    record order{.key = pick(25), .value = pick(5) + ":" + pick(12)};
    if (random() % 5 == 0) order.value.reset();
    shop.write({order});
    shop.w.run_for(250ms);
  }
  shop.stop(second);
  shop.w.run_for(15s);
  shop.await_quiet();
  CHECK(shop.output() == shop.expected());
  CHECK_THAT(shop.log, !Contains("is read again"));
}

TEST_CASE("tables on nodes: moved or deleted offsets neither repeat nor skip a change") {
  shop_fixture shop{1};
  const client::admin admin{shop.w.cluster()};
  shop.write(
      {{.key = "1", .value = "ana:5"}, {.key = "2", .value = "ana:7"}, {.key = "3", .value = "nonsense"}});
  shop.run_to_end(totals_by_customer());
  CHECK(shop.latest.bad_records == 1);
  shop.write({{.key = "1", .value = "rui:6"}, {.key = "2", .value = "ana:8"}});
  const int64_t offset = GENERATE(-1, 0, 4);
  if (offset < 0)
    admin.delete_group("app").value();
  else
    admin.seek_group("app", {{{"orders", 0}, offset}, {{"app.groups.repartition", 0}, 0}}).value();
  shop.run_to_end(totals_by_customer());
  CHECK(shop.output() == latest_values{{"ana", "8"}, {"rui", "6"}});
  CHECK_THAT(shop.log, Contains("is read again, because its rows are those up to offset 3"));
  CHECK(shop.latest.bad_records == (offset < 0 ? 1U : 0U));
  CHECK(shop.latest.bad_rows == 0);
  CHECK(shop.latest.missing_rows == 1);
}

TEST_CASE("tables on nodes: a changed statement applies to all rows and groups") {
  shop_fixture shop;
  const auto statement = [](int64_t least, const std::string& label) {
    auto app = streams::test::order_totals(
        [least](const streams::test::customer_order& each) { return customer_from(least, each); }, label);
    app.tag(streams::statement_tag, label);
    return app;
  };
  shop.write(
      {{.key = "1", .value = "ana:5"}, {.key = "2", .value = "ana:7"}, {.key = "3", .value = "rui:9"}});
  shop.run_to_end(statement(0, "a-"));
  shop.run_to_end(statement(6, "b-"));
  CHECK(shop.output() == latest_values{{"ana", "b-7"}, {"rui", "b-9"}});
  CHECK_THAT(shop.log, Contains("because the statement has changed"));
  const auto written = shop.w.read("out").size();
  shop.run_to_end(statement(6, "b-"));
  CHECK(shop.w.read("out").size() == written);
}

TEST_CASE("tables on nodes: the description has a lag until the rows are refreshed") {
  shop_fixture shop{1};
  const auto lag = [&] {
    return streams::describe(shop.w.cluster(), "app").value().stages.front().tasks.front().lag;
  };
  // More than a task refreshes before its first commit.
  std::vector<record> rows;
  for (int i = 0; i < 5000; ++i)
    rows.push_back({.key = std::to_string(i), .value = "ana:5"});
  shop.write(rows);
  shop.run_to_end(totals_by_customer());
  REQUIRE(lag() == 0);
  shop.commit_interval = 5s;
  shop.start(totals_by_customer());
  CHECK(shop.w.run_until([&] { return lag() > 0; }, 30s));
  CHECK(shop.w.run_until([&] { return lag() == 0; }, 30s));
}

TEST_CASE("tables on nodes: a row whose tombstone was compacted away is retracted") {
  shop_fixture shop{1};
  shop.write({{.key = "1", .value = "ana:5"}, {.key = "2", .value = "rui:7"}});
  shop.run_to_end(totals_by_customer());
  shop.write({{.key = "2"}});
  shop.await_compaction_of("2");
  shop.run_to_end(totals_by_customer());
  CHECK(shop.output() == shop.expected());
  CHECK_THAT(shop.log, Contains("because it has missed deletions"));
}

TEST_CASE("tables on nodes: an output topic that was deleted is filled again") {
  shop_fixture shop;
  shop.write({{.key = "1", .value = "ana:5"}, {.key = "2", .value = "rui:7"}});
  shop.run_to_end(totals_by_customer());
  client::admin{shop.w.cluster()}.delete_topic("out").value();
  shop.run_to_end(totals_by_customer());
  CHECK(shop.output() == shop.expected());
  CHECK_THAT(shop.log, Contains("because the output topic out is new"));
}

TEST_CASE("tables on nodes: a seek passes an earlier version of a row that was too large") {
  shop_fixture shop{1};
  shop.write({{.key = "1", .value = "ana:5" + std::string(1 << 19, ' ')}});
  shop.write({{.key = std::string(5000, 'k'), .value = "ana:1"}, {.key = "1", .value = "ana:6"}});
  CHECK_THAT(shop.failure_of(totals_by_customer()).hint, Contains("--topic orders --partition 0 --to 1"));
  client::admin{shop.w.cluster()}.seek_group("app", {{{"orders", 0}, 2}}).value();
  shop.run_to_end(totals_by_customer());
  CHECK(shop.output() == latest_values{{"ana", "6"}});
}

TEST_CASE("tables on nodes: the changelog of the rows gains partitions with the input") {
  shop_fixture shop{1};
  const client::admin admin{shop.w.cluster()};
  shop.write({{.key = "1", .value = "ana:5"}});
  const auto worker = shop.start(totals_by_customer());
  shop.await_quiet();
  admin.alter_topic({"orders", 2, {{"allow.more.partitions", "true"}}}).value();
  shop.write({{.key = "2", .value = "ana:6", .partition = 1}});
  CHECK(shop.w.run_until([&] { return shop.output() == shop.expected(); }, 1min));
  CHECK_THAT(shop.log, Contains("topic orders has gained partitions") && !Contains("retention deletes"));
  shop.stop(worker);

  admin.alter_topic({"orders", 3, {{"cleanup.policy", "compact,delete"}, {"retention.ms", "7d"}}}).value();
  shop.write({{.key = "3", .value = "ana:7", .partition = 2}});
  CHECK_THAT(shop.failure_of(totals_by_customer()).hint,
             Contains("topic alter orders") && Contains("cleanup.policy=compact"));
  admin.alter_topic({"orders", 3, {{"cleanup.policy", "compact"}}}).value();
  shop.run_to_end(totals_by_customer());
  CHECK(shop.output() == latest_values{{"ana", "18"}});
}

} // namespace pessoa::testkit::programs

// world::read() and other readers against each event that can cut it short. Its result is whole, or it says what it lacks.
#include "client/cluster_state.hpp"
#include "client/worker/topic_access.hpp"
#include "pessoa/access.hpp"
#include "tests/testkit/programs.hpp"

#include <functional>
#include <iterator>
#include <string>
#include <vector>

namespace pessoa::testkit::programs {

namespace {

constexpr int count = 40; // records, so large that reading takes several fetches

// The key is the number modulo 100.
void write(client::producer& to, int first, int end) {
  for (int number = first; number < end; ++number)
    to.send("t", record{.key = std::to_string(number % 100),
                        .value = std::to_string(number) + std::string(100'000, ' ')})
        .get()
        .value();
}

void write(const world& w, int first, int end) {
  auto to = client::producer::create(connect_to(w, {{"compression.type", "none"}})).value();
  write(to, first, end);
}

std::vector<int> numbers(int first, int end, std::vector<int> before = {}) {
  for (int number = first; number < end; ++number)
    before.push_back(number);
  return before;
}

struct filled_world {
  filled_world() {
    w.create_topic("t");
    write(w, 0, count);
  }

  client::producer begin_transaction() {
    auto to = client::producer::create(connect_to(w, {{"transactional.id", "loader"}})).value();
    to.begin_transaction().value();
    write(to, count, count + 2);
    return to;
  }

  // A quota makes the next read last for seconds, and the event happens early in it.
  void meanwhile(const std::function<void(const client::admin&)>& event) {
    client::access_admin{w.cluster()}
        .set_quota({{.client_id = "*"}, quota_kind::consume_bytes, 100'000})
        .value();
    w.run_for(100ms);
    w.spawn("event", [this, event] {
      sleep_for(100ms);
      event(client::admin{connect_to(w)});
    });
  }

  std::vector<int> read() {
    std::vector<int> out;
    for (const auto& each : w.read("t"))
      out.push_back(std::stoi(each.value.value()));
    return out;
  }

  world w{{.nodes = 1, .node_settings = {{"upkeep-interval", "100ms"}}}};
};

} // namespace

TEST_CASE_METHOD(filled_world, "testkit: read() is whole, or says what it lacks") {
  SECTION("markers and aborted records at the end") {
    begin_transaction().abort_transaction().value();
    w.run_for(1s);
    CHECK(read() == numbers(0, count));
    CHECK_THAT(w.story(), !Contains("read()"));
  }
  SECTION("an open transaction") {
    const auto open = begin_transaction();
    write(w, 50, 51);
    CHECK(read() == numbers(0, count));
    CHECK_THAT(w.story(),
               Contains("read() stopped before an open transaction, without offsets 40 to 42 of t-0"));
  }
  SECTION("retention that overtakes it") {
    meanwhile([](const client::admin& admin) { admin.delete_records({"t", 0}, count - 1).value(); });
    CHECK_THROWS_WITH(read(), Contains("t-0") && Contains("is outside the log"));
  }
  SECTION("compaction that replaces unread records") {
    meanwhile([this](const client::admin& admin) {
      write(w, 138, 140);
      admin.alter_topic({"t", {}, {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "50"}}}).value();
    });
    CHECK(read() == numbers(138, 140, numbers(0, 38)));
  }
  SECTION("records that arrive meanwhile") {
    meanwhile([this](const client::admin&) { write(w, count, count + 2); });
    CHECK(read() == numbers(0, count));
    CHECK(read() == numbers(0, count + 2));
  }
}

TEST_CASE_METHOD(filled_world,
                 "testkit: a worker reads on past the records of its state that compaction has replaced") {
  using client::on_compaction;
  const auto compaction = GENERATE(on_compaction::read_past, on_compaction::ignore);
  const bool changes_leader = GENERATE(false, true); // the next one has run no round of its own
  const auto on = connect_to(w, {{"fetch.max.bytes", "1"}});
  client::cluster_access worker{on.internals()->core, on.internals()->config};
  const auto run = [&worker](auto awaited) {
    for (worker.begin_step(); !awaited.poll(); worker.begin_step())
      worker.wait();
    return awaited.take().value();
  };
  std::vector<int> seen;
  const client::record_visitor visit = [&](const client::received& each) -> result<void> {
    seen.push_back(std::stoi(std::string{each.value.value()}));
    if (seen.size() > 1) return {};
    write(w, 138, 140);
    client::admin{w.cluster()}
        .alter_topic({"t", {}, {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "50"}}})
        .value();
    w.run_for(10s);
    if (!changes_leader) return {};
    w.strike(kill(leader("t", 0)));
    w.run_for(10s);
    return {};
  };
  run(client::read_up_to(worker, run(client::find_topic(worker, "t")), 0, std::nullopt, visit, {},
                         compaction));
  CHECK(seen == (compaction == on_compaction::ignore ? numbers(0, 38) : numbers(138, 140, numbers(0, 38))));
}

TEST_CASE_METHOD(filled_world,
                 "testkit: until_end() waits for an open transaction, unless it is the program's own") {
  const auto on = connect_to(w, {{"default.api.timeout.ms", "10000"}});
  auto reader = client::consumer::create(on).value();
  reader.assign("t").value();
  const auto count_records = [&reader] {
    const auto all = reader.until_end();
    return std::distance(all.begin(), all.end());
  };
  SECTION("it commits") {
    w.spawn("loader", [this] {
      auto loader = begin_transaction();
      sleep_for(5s);
      write(loader, count + 2, count + 3);
      loader.commit_transaction().value();
    });
    w.run_for(2s);
    CHECK(count_records() == count + 3);
    CHECK_FALSE(reader.error().has_value());
  }
  SECTION("it stays open") {
    const auto loader = begin_transaction();
    CHECK(count_records() == 0);
    REQUIRE(reader.error().has_value());
    CHECK(reader.error()->code == ec::timed_out);
    CHECK_THAT(reader.error()->message, Contains("an open transaction holds back offsets 40 to 41 of t-0"));
  }
  SECTION("its own") {
    client::settings settings;
    settings.set("transactional.id", "own").value();
    auto own = client::producer::create(on, settings).value();
    own.begin_transaction().value();
    write(own, count, count + 1);
    CHECK(count_records() == 0);
    REQUIRE(reader.error().has_value());
    CHECK(reader.error()->code == ec::invalid_transaction_state);
    own.commit_transaction().value();
    CHECK(count_records() == count + 1);
  }
}

} // namespace pessoa::testkit::programs

// Programs as threads of a world: time, waiting, kills and restarts, and the world's end.
#include "tests/testkit/programs.hpp"

namespace pessoa::testkit::programs {

TEST_CASE("testkit: the test's own thread uses the client, with any number of nodes") {
  const auto nodes = GENERATE(1, 2, 3, 5);
  world w{{.nodes = nodes}};
  CHECK(w.now() == 0s);
  CHECK(w.cluster().info()->nodes.size() == static_cast<size_t>(nodes));
  w.create_topic("t", 2);
  auto writer = client::producer::create(connect_to(w)).value();
  auto second = writer.send("t", record{.value = "b", .partition = 1});
  CHECK(second.wait_for(0s) == std::future_status::deferred);
  CHECK(writer.send("t", record{.value = "a", .partition = 0}).get()->offset == 0);
  CHECK(second.get()->partition == 1);
  CHECK(writer.send("t", record{.partition = 9}).get().error().code == ec::unknown_partition);
  const auto stored = w.read("t");
  REQUIRE(stored.size() == 2);
  CHECK(stored[0].value == "a");
  CHECK(stored[1].partition == 1);
}

TEST_CASE("testkit: time and threads are virtual in a world") {
  std::string order;
  world w{{.nodes = 1}};
  const auto began = now();
  const auto began_wall = wall_time();
  const auto sleeper = w.spawn("sleeper", [&] {
    thread slow{[&] { sleep_for(10min), order += "slow "; }};
    const thread stoppable{[&](const std::stop_token& stop) { idle(stop), order += "stopped"; }};
    thread{[&, moved = std::make_unique<int>()] { sleep_for(1s), order += "fast "; }}.join();
    slow.join();
  });
  CHECK_FALSE(w.run_until([&] { return sleeper.ended(); }, 5min));
  CHECK(w.now() == 5min);
  CHECK(w.run_until([&] { return sleeper.ended(); }, 6min));
  CHECK(order == "fast slow stopped");
  CHECK(now() - began == w.now());
  CHECK((wall_time() - began_wall) / 1min == 10);
}

TEST_CASE("testkit: time and threads are the system's after a world") {
  { const world w{{.nodes = 1}}; }
  const auto began = std::chrono::steady_clock::now();
  std::atomic<bool> stopped{false};
  thread worker{[&](const std::stop_token& stop) { idle(stop), stopped = true; }};
  sleep_for(5ms);
  worker = thread{};
  CHECK(stopped);
  CHECK(std::chrono::steady_clock::now() - began >= 5ms);
  CHECK(now() >= began + 5ms);
}

TEST_CASE("testkit: a loop of calls that never wait lets time pass") {
  size_t read = 0;
  world w{{.nodes = 1}};
  w.create_topic("t");
  w.spawn("writer", [&] { return write_numbers(w, "t", 1, 0s); });
  const auto reader = w.spawn("reader", [&] {
    auto from = client::consumer::create(connect_to(w)).value();
    from.assign("t").value();
    while (read == 0)
      read += from.poll(0ms)->size();
  });
  CHECK(w.run_until([&] { return reader.ended(); }, 10s));
  CHECK(read == 1);
}

TEST_CASE("testkit: a killed program runs no destructor before the world's end") {
  int unwound = 0;
  std::vector<ec> errors;
  {
    world w;
    w.create_topic("t");
    const auto writer =
        w.spawn("writer",
                [&, runs = 0]() mutable {
                  const std::shared_ptr<void> guard{nullptr, [&](void*) { ++unwound; }};
                  auto to = client::producer::create(connect_to(w, {{"linger.ms", "5000"}})).value();
                  to.send("t", record{.value = "run " + std::to_string(++runs)});
                  if (w.now() < 1s) w.strike(kill(program("writer")));
                  if (const auto flushed = to.flush(1min); !flushed) errors.push_back(flushed.error().code);
                },
                {.restart = 10s});
    w.run_for(9s);
    CHECK((!writer.running() && !writer.ended()));
    CHECK(w.read("t").empty());
    CHECK(unwound == 0);
    REQUIRE(w.run_until([&] { return writer.ended(); }, 5s));
    CHECK(writer.starts() == 2);
    CHECK(values_of(w.read("t"))
          == std::set<std::string>{"run 1"}); // each start has a fresh copy of the body
    CHECK(unwound == 1);
    CHECK(errors.empty());
  }
  CHECK(unwound == 2);
  CHECK(errors == std::vector{ec::shutting_down});
}

TEST_CASE("testkit: a world may end at any moment of its programs") {
  const auto span = GENERATE(0us, 15us, 300us, 1000us, 3000us, 10'000us, 50'000us, 400'000us, 4'000'000us);
  int began = 0, unwound = 0;
  {
    world w;
    w.create_topic("in");
    w.create_topic("out");
    const auto guard = [&] { return ++began, std::shared_ptr<void>{nullptr, [&](void*) { ++unwound; }}; };
    w.spawn("writer", [&] { return guard(), write_numbers(w, "in", 100, 50ms); });
    w.spawn("copy", [&](const std::stop_token& stop) { return guard(), copy_in_transactions(w, stop); });
    w.run_for(span);
  }
  CHECK(unwound == began);
}

TEST_CASE("testkit: a program with restart starts again after an error") {
  int attempts = 0;
  world w{{.nodes = 1}};
  const auto flaky =
      w.spawn("flaky",
              [&]() -> result<void> {
                return ++attempts < 3 ? result<void>{ec::timed_out, "not yet"} : result<void>{};
              },
              {.restart = 2s});
  REQUIRE(w.run_until([&] { return flaky.ended(); }, 1min));
  CHECK(w.now() == 4s);
  CHECK_THAT(w.story(), Contains("2.000  program flaky fails: timed_out: not yet"));
}

TEST_CASE("testkit: a handle may end in a callback, or outlive its world") {
  std::optional<client::producer> survivor;
  bool answered = false;
  {
    world w{{.nodes = 1}};
    w.create_topic("t");
    survivor = client::producer::create(w.cluster()).value();
    w.spawn("writer", [&](const std::stop_token& stop) {
      auto last =
          std::make_shared<std::optional<client::producer>>(client::producer::create(connect_to(w)).value());
      const auto release = [&, last](const auto&) {
        (*last)->send("t", record{.value = "second"});
        last->reset();
        answered = true;
      };
      (*last)->send("t", record{.value = "first"}, release).value();
      idle(stop);
    });
    w.run_for(1s);
    CHECK(answered);
    CHECK(w.read("t").size() == 2);
  }
  CHECK(survivor->send("t", record{}).get().error().code == ec::shutting_down);
}

} // namespace pessoa::testkit::programs

// A producer's timers when time passes between any two readings of the clock, as on a thread that is often preempted.
#include "client/runtime.hpp"
#include "pessoa/client.hpp"
#include "schema/seams/io_loop.hpp"
#include "tests/client/fake_node.hpp"

#include <catch2/catch.hpp>

#include <atomic>

namespace pessoa::client::test {

namespace {

class jumping_clock final : public clock {
public:
  [[nodiscard]] instant now() const override {
    return system_runtime().time().now() + std::chrono::milliseconds{++readings_};
  }
  [[nodiscard]] timestamp wall() const override { return system_runtime().time().wall(); }

private:
  mutable std::atomic<int64_t> readings_{0};
};

class preempted_runtime final : public runtime {
public:
  std::unique_ptr<network> make_network() override { return system_runtime().make_network(); }
  clock& time() override { return clock_; }
  random_source& random() override { return system_runtime().random(); }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& signal,
            const std::function<bool()>& condition, std::optional<duration> limit) override {
    system_runtime().wait(lock, signal, condition, limit);
  }
  void sleep_for(duration time) override { system_runtime().sleep_for(time); }
  void run_on(io_loop& loop, std::function<void()> task) override {
    system_runtime().run_on(loop, std::move(task));
  }
  [[nodiscard]] bool on_loop(std::thread::id loop_thread) const override {
    return system_runtime().on_loop(loop_thread);
  }
  std::unique_ptr<spawned_thread> spawn(std::function<void()> body) override {
    return system_runtime().spawn(std::move(body));
  }

private:
  jumping_clock clock_;
};

producer preempted_producer(const fake_cluster& fake, std::map<std::string, std::string> more) {
  more["bootstrap.servers"] = fake.bootstrap();
  more["request.timeout.ms"] = "10000";
  more["delivery.timeout.ms"] = "20000";
  settings all;
  all.set_all(more).value();
  const auto host = std::make_shared<preempted_runtime>();
  set_current_runtime(host.get());
  const auto connected = cluster::connect(all);
  set_current_runtime(nullptr);
  return producer::create(connected.value()).value();
}

} // namespace

TEST_CASE("wakeup: a batch is sent when its linger ends between two readings of the clock",
          "[client][producer]") {
  const auto linger = std::to_string(GENERATE(range(1, 9)));
  CAPTURE(linger);
  fake_cluster fake;
  fake.add_topic("t", 1);
  auto writer = preempted_producer(fake, {{"linger.ms", linger}});
  for (int64_t expected = 0; expected < 3; ++expected) {
    const auto stored = writer.send("t", {.value = "x"}).get();
    REQUIRE(stored.ok());
    CHECK(stored->offset == expected);
  }
}

TEST_CASE("wakeup: a batch is retried when its backoff ends between two readings of the clock",
          "[client][producer]") {
  const auto backoff = std::to_string(GENERATE(range(1, 9)));
  CAPTURE(backoff);
  fake_cluster fake;
  fake.add_topic("t", 1);
  fake.on_loop([](fake_world& world) {
    world.produce_error = [refusals = 10]() mutable -> std::optional<pessoa::error> {
      if (refusals-- <= 0) return std::nullopt;
      return pessoa::error{ec::overloaded, "later"};
    };
  });
  auto writer = preempted_producer(fake, {{"retry.backoff.ms", backoff}, {"retry.backoff.max.ms", backoff}});
  const auto stored = writer.send("t", {.value = "x"}).get();
  REQUIRE(stored.ok());
  CHECK(stored->offset == 0);
}

} // namespace pessoa::client::test

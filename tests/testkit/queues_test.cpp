// The C++ API of queues, against a cluster in virtual time.
#include "tests/testkit/programs.hpp"

namespace pessoa::testkit::programs {

namespace {

using client::queue_admin;
using client::queue_worker;
using job = queue_worker::job;

void fill_jobs(world& w, int count, int32_t partitions = 3,
               const std::map<std::string, std::string>& config = {}) {
  w.create_topic("jobs", partitions, config);
  write_numbers(w, "jobs", count, 0ms).value();
}

// Runs `body` for each job, on up to `credit` threads.
task spawn_worker(world& w, const std::string& name, size_t credit,
                  const std::function<void(const job&)>& body) {
  const auto run = [&w, credit, body](const std::stop_token& stop) -> result<void> {
    auto worker = queue_worker::create(connect_to(w, {{"session.timeout.ms", "3000"}}), "mail", {"jobs"});
    if (!worker) return worker.error();
    const std::stop_callback on_stop{stop, [&] { worker->stop(); }};
    std::vector<thread> threads;
    const auto done = worker->process(
        credit, [&](const job& next) { threads.emplace_back([&body, next] { body(next); }); });
    return done ? worker->close() : done;
  };
  return w.spawn(name, run, {.restart = 200ms});
}

bool is_drained(world& w) {
  const auto queue = queue_admin{w.cluster()}.describe("mail");
  return queue && queue->lag() == 0;
}

void drain(world& w) {
  for (int second = 0; second < 300 && !is_drained(w); ++second)
    w.run_for(1s);
  REQUIRE(is_drained(w));
}

std::vector<job> take_jobs(queue_worker& worker, size_t count) {
  std::vector<job> out;
  while (out.size() < count) {
    const auto more = worker.poll(count - out.size(), 30s).value();
    REQUIRE_FALSE(more.empty());
    out.insert(out.end(), more.begin(), more.end());
  }
  return out;
}

} // namespace

TEST_CASE("testkit: a queue's long jobs run once while its nodes stop, die and hang") {
  std::multiset<std::string> begun;
  world w;
  fill_jobs(w, 12);
  spawn_worker(w, "worker", 4, [&](const job& next) {
    begun.emplace(*next->value);
    sleep_for(20s);
    next.accept();
  });
  for (int32_t id = 1; id <= 3; ++id) {
    w.at(id * 5s, stop(node(id)), 1s);
    w.at(15s + id * 5s, kill(node(id)), 1s);
    w.at(30s + id * 10s, pause(node(id)), 6s);
  }
  drain(w);
  CHECK(begun.size() == 12);
  CHECK(std::set(begun.begin(), begun.end()).size() == 12);
}

TEST_CASE("testkit: a hanging worker loses its job after its session timeout, and hears of it") {
  std::vector<duration> begun;
  bool is_lost = false;
  world w;
  fill_jobs(w, 1, 1);
  spawn_worker(w, "first", 1, [&](const job& next) {
    begun.push_back(w.now());
    sleep_for(20s);
    is_lost = next.is_lost();
  });
  REQUIRE(w.run_until([&] { return !begun.empty(); }, 30s));
  spawn_worker(w, "second", 1, [&](const job& next) {
    begun.push_back(w.now());
    next.accept();
  });
  w.run_for(5s);
  const auto paused_at = w.now();
  w.strike(pause(program("first")), 10s);
  w.run_for(30s);
  REQUIRE(begun.size() == 2);
  CHECK(begun[1] > paused_at + 1s);
  CHECK(begun[1] < paused_at + 4s);
  CHECK(is_lost);
}

TEST_CASE("testkit: ordered workers keep each key's order under drawn faults") {
  std::map<std::string, int> last;
  std::set<int> done;
  bool in_order = true;
  world w;
  fill_jobs(w, 200);
  REQUIRE(queue_admin{w.cluster()}.create({"mail", {"jobs"}, {{"share.order", "key"}}}).value());
  for (const auto* name : {"a", "b"})
    spawn_worker(w, name, 3, [&](const job& next) {
      const int number = std::stoi(std::string{*next->value});
      // A job that is delivered again may have run before.
      if (done.insert(number).second)
        in_order = std::exchange(last[std::string{*next->key}], number) <= number && in_order;
      sleep_for(200ms);
      next.accept();
    });
  w.chaos(10s);
  drain(w);
  CHECK(done.size() == 200);
  CHECK(in_order);
}

TEST_CASE("testkit: a dropped job is released, and one that was not tried does not count") {
  world w;
  fill_jobs(w, 3, 1);
  auto worker = queue_worker::create(w.cluster(), "mail", {"jobs"}).value();
  const auto fail = [](const job& /*next*/) { throw std::runtime_error{"no"}; };
  CHECK_THROWS_AS(worker.process(3, fail), std::runtime_error);
  worker.flush().value();
  std::map<int64_t, int> deliveries;
  const auto jobs = take_jobs(worker, 3);
  for (const auto& each : jobs)
    deliveries[each->offset] = each.deliveries();
  CHECK(deliveries == std::map<int64_t, int>{{0, 2}, {1, 1}, {2, 1}});
  const queue_admin admin{w.cluster()};
  CHECK(admin.describe("mail")->counts().held == 3);
  CHECK_THAT(admin.remove("mail").error().message, Contains("has workers"));
  worker.close().value();
  CHECK(jobs.front().is_lost());
  CHECK(worker.counts().released == 4);
  CHECK(worker.poll(1, 1s).error().code == client::ec::shutting_down);
  CHECK(admin.describe("mail")->counts().delayed == 3);
  admin.remove("mail").value();
  CHECK(admin.list()->empty());
}

TEST_CASE("testkit: close() fails if the cluster cannot confirm an acceptance") {
  world w;
  fill_jobs(w, 1, 1);
  auto worker = queue_worker::create(w.cluster(), "mail", {"jobs"}).value();
  const auto jobs = take_jobs(worker, 1);
  w.strike(hung_disk(all_nodes()), 1min);
  jobs.front().accept();
  CHECK(worker.close(10s).error().code == client::ec::timed_out);
  CHECK(worker.counts().accepted == 0);
}

TEST_CASE("testkit: retry puts each letter back once, and none of an earlier queue or an expired record") {
  world w;
  fill_jobs(w, 4, 1);
  const queue_admin admin{w.cluster()};
  const auto reject = [&w](size_t count) {
    auto worker = queue_worker::create(w.cluster(), "mail", {"jobs"}).value();
    for (const auto& each : take_jobs(worker, count))
      each.reject("no");
    worker.close().value();
    drain(w);
  };
  reject(4);
  admin.remove("mail").value();
  reject(4);
  client::admin{w.cluster()}.delete_records({"jobs", 0}, 1).value();
  const auto report = admin.retry("mail").value();
  CHECK(std::tuple{report.retried, report.foreign, report.left} == std::tuple{3, 4, 0});
  REQUIRE(report.expired.size() == 1);
  CHECK(report.expired.front().offset == 0);
  CHECK(admin.describe("mail")->lag() == 3);
  CHECK(admin.retry("mail")->retried == 0);
  reject(3);
  CHECK(admin.retry("mail")->retried == 3);
}

TEST_CASE("testkit: a worker reads added partitions, and reports a deleted topic once") {
  world w;
  w.create_topic("jobs");
  const client::admin admin{w.cluster()};
  auto worker = queue_worker::create(w.cluster(), "mail", {"jobs"}).value();
  client::admin{connect_to(w)}.alter_topic({"jobs", 5, {}}).value();
  write_numbers(w, "jobs", 10, 0ms).value();
  for (const auto& each : take_jobs(worker, 10))
    each.accept();
  worker.flush().value();
  admin.delete_topic("jobs").value();
  CHECK(worker.poll(1, 30s).error().code == client::ec::unknown_topic);
  CHECK(worker.poll(1, 10s)->empty());
  fill_jobs(w, 2);
  CHECK(take_jobs(worker, 2).size() == 2);
  const client::admin other{connect_to(w)};
  other.delete_topic("jobs").value();
  other.create_topic({"jobs", 1, {}, {}}).value();
  CHECK(worker.poll(1, 30s).error().code == client::ec::unknown_topic);
}

} // namespace pessoa::testkit::programs

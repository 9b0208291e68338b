// A queue whose topic has --waiting jobs for next week, on three nodes with three replicas:
//
//   rate       of ordinary jobs, in turn with a topic that has no index
//   lateness   of jobs that become due, from their time until a worker has them
//   failover   the same while a leader is killed. Exit status 1: a job was lost or early
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/in_sync.hpp"
#include "bench/support/percentile.hpp"

#include <pessoa/client.hpp>

namespace {

using namespace pessoa::bench;
using namespace std::chrono_literals;
namespace client = pessoa::client;

constexpr size_t credit = 2000, timed_jobs = 2000;

struct arguments {
  int64_t waiting = 5'000'000, jobs = 300'000;
  int rounds = 5;
};

double wall_ms() {
  return std::chrono::duration<double, std::milli>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

class job_stream {
public:
  job_stream(const client::cluster& cluster, std::string name, bool has_index)
      : name_(create(cluster, std::move(name), has_index)),
        producer_(need(client::producer::create(cluster), "no producer")),
        worker_(need(client::queue_worker::create(cluster, name_ + "-queue", {name_}), "no worker")) {}

  void send(int64_t count, std::optional<std::chrono::milliseconds> delay = {}) {
    const client::record record{.value = std::string(100, 'j'), .delay = delay};
    for (int64_t i = 0; i < count; ++i)
      need(producer_.send(name_, record, {}), name_);
    need(producer_.flush(10min), name_);
  }

  // Jobs in a second, from the first write to the last acceptance.
  double rate(int64_t count) {
    const auto begun = now_seconds();
    send(count);
    for (auto left = count; left > 0;)
      left -= take([](const client::received& /*job*/) {});
    need(worker_.flush(), "the acceptances");
    return static_cast<double>(count) / (now_seconds() - begun);
  }

  // Of each job's first delivery, in milliseconds. `meanwhile` runs when half of them are there.
  std::vector<double> lateness(const std::function<void()>& meanwhile) {
    const auto first = static_cast<int64_t>(wall_ms()) + 1000;
    for (size_t i = 0; i < timed_jobs; ++i) {
      const auto due = first + 2 * static_cast<int64_t>(i);
      need(producer_.send(name_, client::record{.value = std::to_string(due), .due_ms = due}, {}), name_);
    }
    need(producer_.flush(1min), name_);
    std::map<int64_t, double> late;
    for (bool has_run = false; late.size() < timed_jobs;) {
      take([&late](const client::received& job) {
        const auto due = std::stoll(std::string{*job.value});
        late.emplace(due, wall_ms() - static_cast<double>(due));
      });
      if (late.size() >= timed_jobs / 2 && !std::exchange(has_run, true)) meanwhile();
    }
    std::vector<double> out;
    out.reserve(late.size());
    for (const auto& [due, ms] : late)
      out.push_back(ms);
    return out;
  }

private:
  static std::string create(const client::cluster& cluster, std::string name, bool has_index) {
    need(client::admin{cluster}.create_topic({name, 3, 3, {{"index.due", has_index ? "true" : "false"}}}),
         name);
    await_in_sync(cluster, {name});
    return name;
  }

  int64_t take(const std::function<void(const client::received&)>& look) {
    const auto jobs = need(worker_.poll(credit, 2min), "a poll");
    if (jobs.empty()) throw std::runtime_error("jobs are missing");
    for (const auto& job : jobs) {
      look(*job);
      job.accept();
    }
    return std::ssize(jobs);
  }

  std::string name_;
  client::producer producer_;
  client::queue_worker worker_;
};

int measure(const arguments& o) {
  const scratch_directory home;
  node_group nodes{home.path(), 3};
  client::settings settings;
  settings.set("bootstrap.servers", nodes.bootstrap()).value();
  const auto cluster = need(client::cluster::connect(settings), "cannot connect");
  job_stream plain{cluster, "plain", false}, timed{cluster, "timed", true};
  timed.send(o.waiting, 7 * 24h);
  timed.rate(o.jobs); // the queue passes the waiting ones
  plain.rate(o.jobs);
  std::vector<double> without, with;
  for (int round = 0; round < o.rounds; ++round) {
    without.push_back(plain.rate(o.jobs));
    with.push_back(timed.rate(o.jobs));
  }
  const auto begun = now_seconds();
  const auto scheduled =
      need(client::queue_admin{cluster}.describe("timed-queue"), "describe").counts().scheduled;
  std::printf("ordinary jobs: %.0f a second without an index, %.0f beside %lld scheduled ones (%.2f), which "
              "take %.2f s to count\n",
              median(without), median(with), static_cast<long long>(scheduled),
              median(with) / median(without), now_seconds() - begun);
  const auto calm = timed.lateness([] {});
  const auto struck =
      timed.lateness([&] { nodes.kill(need(cluster.topic("timed"), "timed").partitions.front().leader); });
  for (const auto& [name, late] : {std::pair{"calm", calm}, {"with a kill", struck}})
    std::printf("lateness, %s: least %.1f ms, p50 %.1f, p99 %.1f, most %.1f\n", name, percentile(late, 0),
                percentile(late, 0.5), percentile(late, 0.99), percentile(late, 1));
  return percentile(calm, 0) >= 0 && percentile(struck, 0) >= 0 ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv, {{"--waiting", "N", &o.waiting}, {"--jobs", "N", &o.jobs}, {"--rounds", "N", &o.rounds}},
      [&] { return o.rounds > 0 && o.jobs > 0 && o.waiting >= 0; }, [&] { return measure(o); });
}

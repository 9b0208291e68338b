// pessoa bench consume: reads a topic from the start as fast as possible. Latency is the time of a poll that
// returned records.
#include "client/scan.hpp"
#include "services/reports/partition_choice.hpp"
#include "tools/cli/bench/bench.hpp"
#include "tools/cli/records/consume.hpp"
#include "tools/cli/records/early_end.hpp"

#include <fmt/format.h>

#include <thread>
#include <vector>

namespace pessoa::cli {

namespace {

class consume_worker {
public:
  consume_worker(client::cluster cluster, client::scan reader, bench_progress& progress, int64_t wanted)
      : cluster_(std::move(cluster)), reader_(std::move(reader)), progress_(progress), wanted_(wanted) {}

  // Takes the partitions whose index leaves `rest` when divided by `clients`.
  client::result<void> take(const std::vector<client::topic_partition>& all,
                            const std::vector<client::offset_range>& logs, int64_t rest, int64_t clients) {
    std::vector<client::topic_partition> mine;
    client::partition_ranges ranges;
    for (size_t i = 0; i < all.size(); ++i) {
      if (all[i].partition % clients != rest) continue;
      mine.push_back(all[i]);
      ranges[all[i]] = logs[i];
    }
    PESSOA_CHECK(reader_.add(ranges));
    // Opens the connections to the leaders before the clock starts.
    PESSOA_CHECK(reader_.source().offsets_of(mine));
    return {};
  }

  void run() {
    while (!progress_.stop.load(std::memory_order_relaxed) && !reader_.is_done()
           && progress_.records.load(std::memory_order_relaxed) < static_cast<uint64_t>(wanted_)) {
      auto asked = nanoseconds_now();
      auto batch = reader_.poll(std::chrono::milliseconds{100});
      if (!batch) return progress_.fail(batch.error());
      if (batch->empty()) continue;
      last_ = nanoseconds_now();
      latency_.record(last_ - asked);
      // Counts only the requested records: the last batches of several clients may have more.
      auto before = progress_.records.fetch_add(batch->size());
      auto wanted = static_cast<uint64_t>(wanted_);
      auto counted = before >= wanted ? 0 : std::min<uint64_t>(batch->size(), wanted - before);
      progress_.records.fetch_sub(batch->size() - counted);
      uint64_t bytes = 0;
      for (size_t i = 0; i < counted; ++i) {
        auto& r = (*batch)[i];
        bytes += (r.key ? r.key->size() : 0) + (r.value ? r.value->size() : 0);
      }
      progress_.bytes.fetch_add(bytes, std::memory_order_relaxed);
    }
  }
  void stop() { reader_.stop(); }
  std::vector<client::omission> take_omissions() { return reader_.take_omissions(); }
  [[nodiscard]] const histogram& latency() const { return latency_; }
  [[nodiscard]] int64_t last_answer() const { return last_; }

private:
  client::cluster cluster_;
  client::scan reader_;
  bench_progress& progress_;
  int64_t wanted_;
  histogram latency_;
  int64_t last_ = 0;
};

int bench_consume(program::console& term, bench_options& o) {
  auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = program::settings_for(*to);
  settings.set("max.poll.records", "100000").value();
  auto cluster = client::cluster::connect(settings);
  if (!cluster) return program::fail(term, cluster.error());
  auto topic = cluster->topic(o.topic);
  if (!topic) return program::fail(term, topic.error());
  auto clients = std::min<int64_t>(o.clients, static_cast<int64_t>(topic->partitions.size()));
  if (clients < o.clients)
    term.warn(
        fmt::format("{} has {} partitions: only that many clients have something to read", o.topic, clients));
  const auto partitions = reports::partitions_of({*topic});
  const auto asker = create_lone_consumer(*cluster);
  if (!asker) return program::fail(term, asker.error());
  program::interrupts signals;
  const auto logs = await_ends(*asker, partitions, announced_wait(term, *cluster, signals));
  if (!logs) return program::fail(term, logs.error());
  bench_progress progress;
  std::vector<std::unique_ptr<consume_worker>> workers;
  for (int64_t c = 0; c < clients; ++c) {
    if (c > 0) cluster = client::cluster::connect(settings);
    if (!cluster) return program::fail(term, cluster.error());
    auto reader = client::scan::open(*cluster, {.deleted = client::on_deleted::skip, .settings = {}});
    if (!reader) return program::fail(term, reader.error());
    workers.push_back(std::make_unique<consume_worker>(*cluster, *reader, progress, o.records));
    if (auto taken = workers.back()->take(partitions, *logs, c, clients); !taken)
      return program::fail(term, taken.error());
  }
  bench_reporter reporter{term, o, progress};
  program::end_watch watch{signals, -1, [&] {
                             progress.stop = true;
                             for (auto& worker : workers)
                               worker->stop();
                           }};
  const int status =
      reporter.conclude(run_all(workers, [](consume_worker& worker, int64_t) { worker.run(); }));
  for (auto& worker : workers)
    for (const auto& each : worker->take_omissions())
      term.warn(omission_message(each));
  const auto read = progress.records.load();
  if (progress.stop || read >= static_cast<uint64_t>(o.records)) return status;
  term.say(fmt::format("{} holds {} records, fewer than {}", o.topic, read, o.records));
  return status;
}

} // namespace

void add_bench_consume(program::command bench, program::invocation& inv) {
  auto app = bench.add_subcommand(
      "consume", "Read records from the start; latency is that of polls that return records");
  auto o = std::make_shared<bench_options>();
  add_bench_options(app, *o, false);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return bench_consume(term, *o); }; });
}

} // namespace pessoa::cli

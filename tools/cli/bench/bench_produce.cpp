// pessoa bench produce: writes random records as fast as they are taken, or at a fixed rate.
#include "tools/cli/bench/bench.hpp"

#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <thread>
#include <vector>

namespace pessoa::cli {

namespace {

// One client: a connection, a producer, and the thread that feeds it. Its histogram is written on the connection's thread.
class produce_worker {
public:
  produce_worker(const bench_options& o, client::cluster cluster, client::producer producer,
                 const payload& values, bench_progress& progress, int64_t first, int64_t count)
      : o_(o), cluster_(std::move(cluster)), producer_(std::move(producer)), values_(values),
        progress_(progress), first_(first), count_(count) {}

  void run(int64_t begin_ns, const program::interrupts& signals) {
    pace due{begin_ns, o_.rate ? std::optional{*o_.rate / static_cast<double>(o_.clients)} : std::nullopt};
    client::record_ref record;
    auto end_ns = o_.duration ? begin_ns + std::chrono::nanoseconds{*o_.duration}.count() : INT64_MAX;
    for (int64_t i = 0; i < count_ && !progress_.stop.load(std::memory_order_relaxed); ++i) {
      auto at = due.await(i, signals);
      if (!at || *at >= end_ns) break;
      record.value = values_.at(static_cast<uint64_t>(first_ + i));
      if (o_.partitions_touched > 0)
        record.partition = static_cast<int32_t>((first_ + i) % o_.partitions_touched);
      // Two words: small enough that std::function holds them without an allocation.
      auto sent = producer_.send(
          o_.topic, record,
          [this, sent_at = *at](const client::result<client::delivery>& done) { answered(done, sent_at); });
      if (!sent) {
        progress_.fail(sent.error());
        break;
      }
    }
    if (auto flushed = producer_.flush(std::chrono::minutes{3}); !flushed) progress_.fail(flushed.error());
  }

  // From any thread. Fails the records that have no answer yet.
  void give_up() { producer_.close(std::chrono::milliseconds{0}); }

  [[nodiscard]] const histogram& latency() const { return latency_; }
  [[nodiscard]] int64_t last_answer() const { return last_answer_; }

private:
  void answered(const client::result<client::delivery>& done, int64_t sent_at) {
    if (!done) return progress_.fail(done.error());
    last_answer_ = nanoseconds_now();
    latency_.record(last_answer_ - sent_at);
    progress_.records.fetch_add(1, std::memory_order_relaxed);
    progress_.bytes.fetch_add(o_.record_size, std::memory_order_relaxed);
  }

  const bench_options& o_;
  client::cluster cluster_;
  client::producer producer_;
  const payload& values_;
  bench_progress& progress_;
  int64_t first_;
  int64_t count_;
  histogram latency_;
  int64_t last_answer_ = 0;
};

int bench_produce(program::console& term, const bench_options& o) {
  auto to = program::resolve(o.connection, term);
  if (!to) return term.fail(to.error());
  auto settings = bench_settings(*to, o);
  payload values{o.record_size};
  bench_progress progress;
  std::vector<std::unique_ptr<produce_worker>> workers;
  int64_t first = 0;
  for (int64_t c = 0; c < o.clients; ++c) {
    auto cluster = client::cluster::connect(settings);
    if (!cluster) return program::fail(term, cluster.error());
    if (c == 0) {
      program::announce(term, *cluster);
      if (auto topic = bench_topic(term, o, *cluster); !topic) return program::fail(term, topic.error());
    }
    auto producer = client::producer::create(*cluster, settings);
    if (!producer) return program::fail(term, producer.error());
    auto count = o.records / o.clients + (c < o.records % o.clients ? 1 : 0);
    workers.push_back(
        std::make_unique<produce_worker>(o, *cluster, *producer, values, progress, first, count));
    first += count;
  }
  program::interrupts signals;
  bench_reporter reporter{term, o, progress};
  program::end_watch watch{signals, -1, [&progress] { progress.stop = true; }};
  const program::termination_watch termination{signals, [&workers] {
                                                 for (const auto& worker : workers)
                                                   worker->give_up();
                                               }};
  return reporter.conclude(
      run_all(workers, [&signals](produce_worker& worker, int64_t begin) { worker.run(begin, signals); }));
}

} // namespace

void add_bench_produce(program::command bench, program::invocation& inv) {
  auto app =
      bench.add_subcommand("produce", "Write random records; the clock stops at the last acknowledgement");
  auto o = std::make_shared<bench_options>();
  add_bench_options(app, *o, true);
  app.add_parsed(
      "--duration", o->duration,
      [](const std::string& t) -> result<std::chrono::milliseconds> {
        PESSOA_TRY(auto d, program::parse_duration(t));
        if (d <= std::chrono::milliseconds{0})
          return error{ec::invalid_argument, pessoa::quoted(t) + " is too short to send records"};
        return d;
      },
      "Send for this long, such as 60s, then wait for the acknowledgements; --records may end it sooner");
  app.callback([&inv, app, o] {
    if (o->duration && !app.given("--records")) o->records = bench_records_unbounded;
    inv.run = [&term = inv.term, o] { return bench_produce(term, *o); };
  });
}

} // namespace pessoa::cli

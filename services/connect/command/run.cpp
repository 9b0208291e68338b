// pessoa connect run FILE [-e]: two threads for each connector, one for its worker's steps and one for its calls.
#include "client/cluster_state.hpp"
#include "client/scan.hpp"
#include "schema/seams/process_posix.hpp"
#include "services/connect/command/call_thread.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/prometheus.hpp"
#include "services/connect/command/sink_pages.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/values.hpp"

namespace pessoa::connect {

namespace {

using definitions = std::vector<std::shared_ptr<const definition>>;

class worker_threads {
public:
  worker_threads(program::console& term, const client::cluster& cluster, program::metrics_output report,
                 bool ends)
      : term_(term), cluster_(cluster), home_(*cluster.internals()), report_(std::move(report)), ends_(ends) {
  }

  // Returns when all have ended. One that fails stops the others.
  void run(const definitions& connectors, const config_file& config, size_t sharers) {
    std::vector<std::jthread> threads;
    threads.reserve(connectors.size());
    for (const auto& each : connectors)
      threads.emplace_back([this, each, &connectors, &config, share = config.memory_bytes / sharers] {
        if (connectors.front()->is_source()) await_topics(*each);
        work(std::make_shared<definition>(with_cluster(*each, cluster_)), share, config);
      });
  }

  void stop() { stop_.request_stop(); }
  [[nodiscard]] bool stopped() const { return stop_.stop_requested(); }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }

private:
  [[nodiscard]] std::string label_of(const std::string& name) const {
    return term_.is_part() ? "" : name + ": ";
  }

  // The sources beside a sink get a moment to create its topics, before it reports them as missing.
  void await_topics(const definition& of) const {
    const auto until = home_.core->now() + std::chrono::seconds{3};
    for (const auto& name : of.topics)
      while (!stopped() && !is_topic_pattern(name) && home_.core->now() < until && !cluster_.topic(name))
        std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }

  void work(const std::shared_ptr<const definition>& of, size_t memory_bytes, const config_file& config) {
    const auto with_path = [&config](std::string text) { return config.with_path(std::move(text)); };
    const auto log = [this, with_path, label = label_of(of->name)](const std::string& line) {
      const std::lock_guard lock{mutex_};
      term_.log(label + with_path(line));
    };
    call_thread calls;
    worker running{home_.core,
                   calls,
                   {.of = of,
                    .client = home_.config,
                    .log = log,
                    .memory_bytes = memory_bytes,
                    .ends_when_caught_up = ends_,
                    .with_path = with_path}};
    const std::stop_callback wake_on_stop{stop_.get_token(), running.waker()};
    std::optional<result<void>> ended;
    bool is_stopping = false;
    for (auto report_at = home_.core->now(); !(ended = running.step()); running.wait()) {
      if (stopped() && !std::exchange(is_stopping, true)) running.stop();
      if (!report_ || home_.core->now() < report_at) continue;
      report_at = home_.core->now() + std::chrono::seconds{1};
      report(of->name, running.current_metrics());
    }
    const auto counts = running.current_metrics().records;
    if (*ended || counts.written > 0)
      log(program::format_count(counts.written) + " records written, "
          + program::format_count(counts.filtered) + " filtered out, " + program::format_count(counts.bad)
          + " bad");
    if (!*ended) fail(of->name, ended->error());
  }

  void fail(const std::string& name, error why) {
    why.message = label_of(name) + why.message;
    stop();
    const std::lock_guard lock{mutex_};
    if (!failure_) failure_ = std::move(why);
  }

  void report(const std::string& name, metrics values) {
    const std::lock_guard lock{mutex_};
    metrics_[name] = std::move(values);
    std::vector<std::string> troubled;
    for (const auto& [connector, each] : metrics_)
      if (each.blocked_tasks + each.retrying_tasks > 0) troubled.push_back(connector);
    report_(to_prometheus(metrics_),
            troubled.empty() ? "" : "blocked or retrying: " + program::join(troubled, ", "));
  }

  program::console& term_;
  const client::cluster& cluster_;
  const client::cluster::state& home_;
  program::metrics_output report_;
  bool ends_;
  std::stop_source stop_;
  std::mutex mutex_; // for the console, and for the two below
  std::map<std::string, metrics> metrics_;
  std::optional<error> failure_;
};

// Until the connectors of `rounds`, one round after the other, have ended. `sharers` have the memory; 0: those of a round.
int run_rounds(program::console& term, worker_threads& workers, const config_file& config,
               const std::vector<definitions>& rounds, size_t sharers) {
  const program::interrupts signals{term.stop_token()};
  const program::end_watch watch{signals, -1, [&workers] { workers.stop(); }};
  for (const auto& round : rounds)
    if (!workers.stopped()) workers.run(round, config, sharers > 0 ? sharers : round.size());
  const auto& failure = workers.failure();
  if (failure) program::fail(term, config.with_path(*failure));
  return failure ? program::exit_failed : program::exit_ok;
}

} // namespace

int run_connectors(program::console& term, const command_options& o, const config_file& config) {
  raise_descriptor_limit(); // a file source keeps each of its files open
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto pages =
      o.http_address ? pages_of_sinks(term, o, config, *cluster) : program::metrics_page::page_maker{};
  if (!pages) return term.fail(pages.error());
  const auto started = start_listener(term, o, std::move(*pages));
  if (!started) return term.fail(started.error());
  auto* page = started->get();
  program::announce(term, *cluster);
  if (o.introduce) o.introduce(*cluster, page != nullptr ? url_of(*page, o) : "");
  program::metrics_output report;
  if (page != nullptr) report = std::bind_front(&program::metrics_page::update, page);
  worker_threads workers{term, *cluster, report, o.ends};
  // With -e, a sink's end is known only when the sources have reached theirs.
  const auto& all = config.connectors;
  const auto second = o.ends ? std::ranges::find_if_not(all, &definition::is_source) : all.end();
  return run_rounds(term, workers, config, {definitions(all.begin(), second), definitions(second, all.end())},
                    0);
}

int run_connector(program::console& term, const program::connection_options& connection,
                  const config_file& config, const std::string& name, const program::metrics_output& report) {
  const auto cluster = connect_as_configured(config, connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  worker_threads workers{term, *cluster, report, false};
  const auto& all = config.connectors;
  return run_rounds(term, workers, config, {definitions{*std::ranges::find(all, name, &definition::name)}},
                    all.size());
}

} // namespace pessoa::connect

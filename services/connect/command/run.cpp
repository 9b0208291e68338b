// pessoa connect run FILE [-e]: two threads for each connector, one for its worker's steps and one for its calls.
#include "client/cluster_state.hpp"
#include "client/scan.hpp"
#include "schema/exposure.hpp"
#include "services/connect/command/call_thread.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/prometheus.hpp"
#include "services/connect/command/serving_sink.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/metrics_page.hpp"
#include "services/program/values.hpp"

#include <sys/resource.h>

namespace pessoa::connect {

namespace {

using definitions = std::vector<std::shared_ptr<const definition>>;

// A file source keeps each of its files open.
void raise_descriptor_limit() {
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
  }
}

class worker_threads {
public:
  worker_threads(program::console& term, const client::cluster& cluster, program::metrics_page* page,
                 bool ends)
      : term_(term), cluster_(cluster), home_(*cluster.internals()), page_(page), ends_(ends) {}

  // Returns when all have ended. One that fails stops the others.
  void run(const definitions& connectors, const config_file& config) {
    std::vector<std::jthread> threads;
    threads.reserve(connectors.size());
    for (const auto& each : connectors)
      threads.emplace_back(
          [this, each, &connectors, &config, share = config.memory_bytes / connectors.size()] {
            if (connectors.front()->is_source()) await_topics(*each);
            warn_of_tables(*each, config);
            work(std::make_shared<definition>(with_cluster(*each, cluster_)), share, config);
          });
  }

  void stop() { stop_.request_stop(); }
  [[nodiscard]] bool stopped() const { return stop_.stop_requested(); }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }

private:
  // The sources beside a sink get a moment to create its topics, before it reports them as missing.
  void await_topics(const definition& of) const {
    const auto until = home_.core->now() + std::chrono::seconds{3};
    for (const auto& name : of.topics)
      while (!stopped() && !is_topic_pattern(name) && home_.core->now() < until && !cluster_.topic(name))
        std::this_thread::sleep_for(std::chrono::milliseconds{100});
  }

  void warn_of_tables(const definition& of, const config_file& config) {
    const auto warning = config.table_warnings.find(of.name);
    const auto is_table = [this](const std::string& name) {
      const auto topic = cluster_.topic(name);
      return topic && client::is_compacted(*topic);
    };
    if (warning == config.table_warnings.end() || std::ranges::none_of(of.topics, is_table)) return;
    const std::lock_guard lock{mutex_};
    term_.warn(warning->second);
  }

  void work(const std::shared_ptr<const definition>& of, size_t memory_bytes, const config_file& config) {
    const auto with_path = [&config](std::string text) { return config.with_path(std::move(text)); };
    const auto log = [this, with_path, name = of->name](const std::string& line) {
      const std::lock_guard lock{mutex_};
      term_.log(name + ": " + with_path(line));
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
      if (page_ == nullptr || home_.core->now() < report_at) continue;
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
    why.message = name + ": " + why.message;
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
    page_->update(to_prometheus(metrics_),
                  troubled.empty() ? "" : "blocked or retrying: " + program::join(troubled, ", "));
  }

  program::console& term_;
  const client::cluster& cluster_;
  const client::cluster::state& home_;
  program::metrics_page* page_;
  bool ends_;
  std::stop_source stop_;
  std::mutex mutex_; // for the console, and for the two below
  std::map<std::string, metrics> metrics_;
  std::optional<error> failure_;
};

// Readers would send their token in plain text.
pessoa::result<void> check_token_exposure(program::console& term, const command_options& o,
                                          const std::string& sink) {
  if (!o.http_tls.certificate_file.empty()) return {};
  PESSOA_TRY(const auto insecure, program::is_insecure(term, o.http_tls));
  PESSOA_TRY(const auto risk, check_exposure({"catalog of sink " + sink,
                                              {o.http_address->host},
                                              "its serve_token would cross the network without TLS",
                                              "give --tls-cert and --tls-key"},
                                             insecure));
  if (!risk.empty()) term.warn(risk);
  return {};
}

// Empty if no sink has pages.
pessoa::result<program::metrics_page::page_maker> pages_of_sinks(program::console& term,
                                                                 const command_options& o,
                                                                 const config_file& config,
                                                                 const client::cluster& cluster) {
  std::vector<std::shared_ptr<sink>> sinks;
  std::vector<serving_sink*> servers;
  for (const auto& each : config.connectors) {
    if (!each->is_staged) continue;
    auto* server =
        dynamic_cast<serving_sink*>(sinks.emplace_back(with_descriptions(*each, &cluster).make_sink()).get());
    if (server == nullptr) continue;
    if (server->takes_token()) PESSOA_CHECK(check_token_exposure(term, o, each->name));
    for (const auto& warning : server->listen_on(*o.http_address))
      term.warn(each->name + ": " + warning);
    servers.push_back(server);
  }
  if (servers.empty()) return program::metrics_page::page_maker{};
  return program::metrics_page::page_maker{[sinks, servers](const program::page_request& request) {
    return servers.front()->serve(request, servers);
  }};
}

// Null without --http-listen.
pessoa::result<std::unique_ptr<program::metrics_page>> start_listener(program::console& term,
                                                                      const command_options& o,
                                                                      const config_file& config,
                                                                      const client::cluster& cluster) {
  PESSOA_TRY(auto tls, program::make_tls(o.http_tls));
  if (!o.http_address && tls)
    return pessoa::error{ec::invalid_argument,
                         "--tls-cert is for the listener of --http-listen: give that too"};
  if (!o.http_address) return std::unique_ptr<program::metrics_page>{};
  PESSOA_TRY(auto pages, pages_of_sinks(term, o, config, cluster));
  return program::metrics_page::start(*o.http_address, std::move(pages), std::move(tls));
}

} // namespace

void add_http_listener(const program::command& to, command_options& into, const std::string& about) {
  to.add_parsed("--http-listen", into.http_address, parse_host_port, about);
  program::add_served_tls(to, into.http_tls, "Take a sink's serve_token beyond loopback without TLS");
}

int run_connectors(program::console& term, const command_options& o, const config_file& config) {
  raise_descriptor_limit();
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto started = start_listener(term, o, config, *cluster);
  if (!started) return term.fail(started.error());
  const auto& page = *started;
  const auto* scheme = o.http_tls.certificate_file.empty() ? "http://" : "https://";
  const auto url = page ? scheme + page->address() : "";
  if (page) term.say("metrics at " + url + "/metrics");
  program::announce(term, *cluster);
  if (o.introduce) o.introduce(*cluster, url);
  worker_threads workers{term, *cluster, page.get(), o.ends};
  const program::interrupts signals;
  const program::end_watch watch{signals, -1, [&workers] { workers.stop(); }};
  // With -e, a sink's end is known only when the sources have reached theirs.
  const auto& all = config.connectors;
  const auto second = o.ends ? std::ranges::find_if_not(all, &definition::is_source) : all.end();
  workers.run({all.begin(), second}, config);
  if (!workers.stopped()) workers.run({second, all.end()}, config);
  const auto& failure = workers.failure();
  if (failure) program::fail(term, config.with_path(*failure));
  return failure ? program::exit_failed : program::exit_ok;
}

} // namespace pessoa::connect

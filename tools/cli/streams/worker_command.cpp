#include "tools/cli/streams/worker_command.hpp"

#include "pessoa/streams/topology.hpp"
#include "services/program/metrics_page.hpp"
#include "services/program/values.hpp"

namespace pessoa::cli {

void add_worker_flags(program::command app, worker_flags& flags, const char* about_memory) {
  using to_text = result<std::string> (*)(const std::string&);
  auto add_setting = [&](const char* flag, const char* key, to_text convert, const char* about) {
    app.add_taken(
        flag,
        [&flags, key, convert](const std::string& text) -> result<void> {
          PESSOA_TRY(const auto value, convert(text));
          const auto set = flags.settings.set(key, value);
          return set ? result<void>{}
                     : error{ec::invalid_argument, set.error().message + ": " + set.error().hint};
        },
        about);
  };
  const to_text as_is = [](const std::string& text) -> result<std::string> { return text; };
  const to_text as_ms = [](const std::string& text) -> result<std::string> {
    PESSOA_TRY(const auto span, program::parse_duration(text));
    return std::to_string(span.count());
  };
  const to_text as_bytes = [](const std::string& text) -> result<std::string> {
    PESSOA_TRY(const auto amount, program::parse_amount(text, "a size for --memory"));
    return std::to_string(amount);
  };
  add_setting("--close-when-idle", "close.when.idle.ms", as_ms,
              "After this long without input, windows close by the wall clock (never)");
  flags.settings.wait_after_idle = std::chrono::seconds{2};
  add_setting("--wait-after-idle", "wait.after.idle.ms", as_ms,
              "When input resumes, how long windows wait for the partitions that are still idle (2s)");
  add_setting("--on-bad-record", "on.bad.record", as_is,
              "stop (default), skip, or dead-letter: write it to APP.dead");
  add_setting("--commit-interval", "commit.interval.ms", as_ms,
              "The time between a task's transactions (100ms)");
  add_setting("--memory", "memory.bytes", as_bytes, about_memory);
  add_setting("--state-dir", "state.dir", as_is,
              "For the local copy of state (~/.local/state/pessoa/streams)");
  add_setting("--replicas", "replication.factor", as_is,
              "Of the topics that it creates (the cluster's default)");
  app.add_parsed("--metrics-listen", flags.metrics_address, parse_host_port, "HOST:PORT for Prometheus");
  app.add_each_taken(
      "--client-config",
      [&flags](const std::string& text) -> result<void> {
        PESSOA_TRY(const auto setting, program::parse_pair(text, "--client-config"));
        flags.client_settings[setting.first] = setting.second;
        return {};
      },
      "KEY=VALUE of the client's settings, such as session.timeout.ms; may be repeated");
  program::add_connection(app, flags.connection);
}

client::result<client::cluster> connect(const worker_flags& flags, program::console& term) {
  PESSOA_TRY(const auto where, program::resolve(flags.connection, term));
  auto settings = program::settings_for(where);
  PESSOA_CHECK(settings.set_all(flags.client_settings));
  return client::cluster::connect(settings);
}

result<program::metrics_output> open_metrics(const worker_flags& flags, program::console& term) {
  if (!flags.metrics_address) return flags.report;
  PESSOA_TRY(const std::shared_ptr<program::metrics_page> page,
             program::metrics_page::start(*flags.metrics_address));
  term.say("metrics at http://" + page->address() + "/metrics");
  return program::metrics_output{std::bind_front(&program::metrics_page::update, page)};
}

client::result<void> run_worker(const streams::topology& app, const client::cluster& cluster,
                                const worker_flags& flags, program::console& term,
                                const program::interrupts& signals, std::stop_source stop) {
  streams::metrics last;
  auto settings = flags.settings;
  settings.log = [&term](const std::string& line) { term.log(line); };
  settings.on_metrics = [&](const streams::metrics& now) {
    last = now;
    if (flags.settings.on_metrics) flags.settings.on_metrics(now);
    if (flags.report)
      flags.report(to_prometheus(now, app.internals().application),
                   now.running_tasks < now.tasks ? "tasks are restoring their state" : "");
  };
  const program::end_watch watch{signals, -1, [&stop] { stop.request_stop(); }};
  program::announce(term, cluster);
  auto ended = streams::run(app, cluster, settings, stop.get_token());
  if (ended || last.commits > 0)
    term.say(program::format_count(last.records_read) + " records read, "
             + program::format_count(last.records_written) + " written; "
             + program::format_count(last.late_records) + " late, " + program::format_count(last.null_records)
             + " null, " + program::format_count(last.bad_records) + " bad");
  return ended;
}

} // namespace pessoa::cli

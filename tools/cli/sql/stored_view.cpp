#include "tools/cli/sql/stored_view.hpp"

#include "client/cluster_state.hpp"
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "client/worker/topic_claim.hpp"
#include "schema/files/private_directory.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/call_thread.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/program/values.hpp"
#include "services/query/statement_record.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/query/topic_reader.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/settings_check.hpp"
#include "services/streams/status/application_reports.hpp"
#include "services/streams/worker/local_state.hpp"
#include "services/view/adoption.hpp"
#include "services/view/spill_files.hpp"
#include "services/view/view_source.hpp"
#include "tools/cli/sql/view_preview.hpp"

#include <algorithm>
#include <filesystem>
#include <mutex>

namespace pessoa::cli {

namespace {

constexpr size_t writer_memory_bytes = 64 << 20;
constexpr size_t batch_overhead_bytes = 128;
constexpr const char *spill_folder = "view", *saved_file = "view.saved";

std::vector<std::string> list_topics(const query::planned_query& query) {
  std::vector<std::string> out;
  for (const auto& each : query.topics)
    if (!std::ranges::contains(out, each.name)) out.push_back(each.name);
  return out;
}

// A value that is deleted in an input leaves the results as soon as it leaves that.
client::new_topic output_for(const query::planned_query& query, const std::string& target,
                             const streams::settings& settings) {
  client::new_topic out{target,
                        static_cast<int32_t>(query.topics.front().partitions.size()),
                        settings.replicas,
                        {{"cleanup.policy", "compact"}, {std::string{index_keys_setting}, "true"}}};
  if (const auto bound_ms = view::find_erasure_bound_ms(query))
    out.config["max.compaction.lag.ms"] = std::to_string(*bound_ms);
  return out;
}

bool is_table(const client::topic_info& topic) {
  return is_compacted(topic) && !client::has_retention(topic);
}

// Before anything is created. Returns the size of the largest result that the output takes.
client::result<size_t> check_output(const client::cluster& cluster, const std::string& target,
                                    const std::string& owner, const streams::topology_record& earlier) {
  const auto found = client::admin{cluster}.describe_topic(target);
  if (!found && found.error().code != ec::unknown_topic) return found.error();
  const auto limit =
      found ? std::stoll(found->topic.config.at("max.message.bytes")) : topic_config{}.max_message_bytes;
  const auto bytes_max = std::max(static_cast<size_t>(limit), batch_overhead_bytes) - batch_overhead_bytes;
  if (!found) return bytes_max;
  const auto& topic = found->topic;
  if (!topic.owner.empty() && topic.owner != owner) return client::owned_by_another(topic, owner);
  const bool is_adopted = !earlier.is_view() && view::has_written(earlier, target);
  if (topic.owner.empty() && !is_adopted && std::ranges::any_of(found->partitions, [](const auto& each) {
        return each.high_watermark > each.log_start;
      }))
    return client::with_remedy(
        ec::topic_owned,
        joined("topic ", target, " has records that this view has not written, and it would delete them"),
        joined("insert into another topic; or, to replace those records, run: ",
               hand_over_command(target, owner)));
  if (!is_table(topic))
    return client::with_remedy(ec::invalid_config,
                               joined("topic ", target, " must keep the latest result of each key"),
                               command_for("topic alter", target, "-c cleanup.policy=compact"));
  return bytes_max;
}

sql::view::result_encoder make_encoder(const schemas::record_schemas& schemas, const std::string& target,
                                       size_t bytes_max) {
  const auto encoding = std::make_shared<query::stream_schemas>(schemas, [](const std::string&) {});
  return {.key = [encoding](std::string text) { return encoding->encoded_key(std::move(text)); },
          .value = [encoding](std::string json) { return encoding->encoded_value(std::move(json)); },
          .key_bytes_max = indexed_key_bytes_max,
          .bytes_max = bytes_max,
          .limit_name = "max.message.bytes of topic " + target + " as it was at the worker's start"};
}

// All that decides the bytes of a view's state, apart from its topics.
std::string describe_program(const continuous_options& options, const schemas::record_schemas& schemas,
                             size_t bytes_max) {
  std::error_code unknown;
  const auto built = std::filesystem::last_write_time("/proc/self/exe", unknown).time_since_epoch().count();
  auto out = joined(PESSOA_VERSION, ' ', built, ' ', bytes_max, ' ',
                    static_cast<int>(options.worker.settings.on_bad_record));
  for (const auto& each : {schemas.encoders.keys, schemas.encoders.values})
    out += joined(' ', each ? each->id() : 0);
  return joined(out, ' ', options.encoding.has_literal_times ? 1 : 0, options.encoding.message, ' ',
                options.statement);
}

client::result<streams::state_directory> open_state_directory(persistence::storage_env& disk,
                                                              const streams::settings& settings,
                                                              const std::string& name,
                                                              program::console& term) {
  PESSOA_TRY(const auto root, streams::find_state_dir(settings));
  if (const auto trouble = restrict_to_owner(joined(root, '/', name)))
    term.warn(joined("other users may be able to read ", root, '/', name, ": ", trouble.message()));
  PESSOA_TRY(auto directory, streams::state_directory::open(disk, root, name));
  // The tables of a stream application of that name. They go at the second call.
  for (int call = 0; call < 2; ++call)
    PESSOA_CHECK(directory.remove_unused({spill_folder, saved_file}));
  return directory;
}

connect::bad_record_policy policy_of(const streams::settings& settings) {
  using enum streams::bad_record_policy;
  if (settings.on_bad_record == stop) return connect::bad_record_policy::stop;
  return settings.on_bad_record == skip ? connect::bad_record_policy::skip
                                        : connect::bad_record_policy::dead_letter;
}

// A standby waits for a dead worker's session, and readers for its transaction if nobody replaces it.
client::client_config config_for_view(const client::cluster& cluster) {
  auto out = cluster.internals()->config;
  const auto given = cluster.settings().changed();
  if (!given.contains("session.timeout.ms") && !given.contains("heartbeat.interval.ms"))
    out.session = std::chrono::seconds{2};
  if (!given.contains("transaction.timeout.ms")) out.transaction_timeout = std::chrono::seconds{10};
  return out;
}

streams::metrics as_stream_metrics(connect::metrics of) {
  const auto gauge = [&of](const char* name) { return static_cast<uint64_t>(of.gauges[name]); };
  return {.records_read = gauge(view::records_read_gauge),
          .records_written = of.records.written,
          .bad_records = of.records.bad,
          .commits = of.commits,
          .task_restarts = of.failures,
          .tasks = of.tasks,
          .running_tasks = of.tasks - std::min(of.tasks, of.retrying_tasks),
          .lag = gauge(view::lag_gauge),
          .withdrawn_results = gauge(view::withdrawn_gauge),
          .missing_results = gauge(view::missing_results_gauge),
          .missing_rows = gauge(view::missing_rows_gauge)};
}

// `has_joined` is set.
client::result<void> work(const client::cluster& cluster, const connect::worker_options& options,
                          const program::metrics_output& report, const std::stop_token& of_part,
                          bool& has_joined) {
  const auto& core = cluster.internals()->core;
  const program::interrupts signals{of_part};
  connect::call_thread calls;
  connect::worker running{core, calls, options};
  const program::end_watch watch{signals, -1, running.waker()};
  std::optional<client::result<void>> ended;
  bool is_stopping = false;
  for (auto report_at = core->now(); !(ended = running.step()); running.wait()) {
    if (signals.raised() && !std::exchange(is_stopping, true)) running.stop();
    if (!report || core->now() < report_at) continue;
    report_at = core->now() + std::chrono::seconds{1};
    const auto now = running.current_metrics();
    report(to_prometheus(as_stream_metrics(now), options.of->name),
           now.blocked_tasks + now.retrying_tasks > 0 ? "the view is stalled" : "");
  }
  has_joined = running.has_joined();
  if (const auto counts = running.current_metrics().records; *ended)
    options.log("results written: " + program::format_count(counts.written)
                + ", rows left out: " + program::format_count(counts.bad));
  return *ended;
}

} // namespace

client::result<bool> prefers_view(const client::cluster& cluster, const sql::statement& parsed,
                                  const continuous_options& options) {
  if (options.earlier.is_view()) return true;
  if (sql::has_nested_form(parsed) || parsed.sources.size() != 1) return false;
  const auto input = cluster.topic(parsed.sources.front().topic),
             output = cluster.topic(parsed.target.value());
  for (const auto* each : {&input, &output})
    if (!*each && query::is_temporary(each->error()) && each->error().code != ec::unknown_topic)
      return each->error();
  if (!input || client::has_retention(*input) || (output && !is_table(*output))) return false;
  sql::plan_options planning;
  if (is_compacted(*input)) planning.compacted.insert(input->name);
  if (!plan_source(parsed.sources.front(), planning).is_table) return false;
  if (options.is_new()) return true;
  PESSOA_TRY(const auto asker, create_lone_consumer(cluster, {}));
  PESSOA_TRY(const auto ranges, asker.offsets_of(reports::partitions_of({*input})));
  return std::ranges::all_of(ranges, [](const auto& each) { return each.start == 0; });
}

int run_stored_view(const client::cluster& cluster, const query::planned_query& query,
                    const schemas::record_schemas& schemas, const std::string& target,
                    const continuous_options& options, const query_planner& plan_again,
                    program::console& term) {
  const auto& settings = options.worker.settings;
  const auto name = application_of(options, target);
  for (const auto& each : {streams::reports_topic(name), target})
    if (const auto valid = check_topic_name(each); !valid)
      return term.usage(valid.error().message, "pessoa sql");
  const auto bytes_max = check_output(cluster, target, joined(query_owner_prefix, name), options.earlier);
  if (!bytes_max)
    return program::fail_at_runtime(term, report_failed_start(cluster, target, options, bytes_max.error()));
  if (options.is_trial) return program::exit_ok;
  const auto disk = persistence::make_posix_storage_env();
  const auto directory = open_state_directory(*disk, settings, name, term);
  if (!directory)
    return program::fail_at_runtime(term,
                                    streams::with_remedy_for(remedy_wording::sql, directory.error(), name));
  const auto report = open_metrics(options.worker, term);
  if (!report) return term.fail(report.error());
  program::announce(term, cluster);
  const auto mutex = std::make_shared<std::mutex>();
  const auto log = [&term, mutex](const std::string& line) {
    const std::lock_guard lock{*mutex};
    term.log(line);
  };
  auto setup = make_view_setup(cluster, query, options, plan_again, log,
                               [log](const std::string& text) { log("warning: " + text); });
  setup.open_disk =
      std::bind_front(view::make_spill_files, std::ref(*disk), joined(directory->path(), '/', spill_folder));
  setup.saved = {disk.get(), joined(directory->path(), '/', saved_file),
                 describe_program(options, schemas, *bytes_max)};
  setup.encode = make_encoder(schemas, target, *bytes_max);
  const view::stored_view stored{name,
                                 list_topics(query),
                                 output_for(query, target, settings),
                                 settings.statement,
                                 query::record_of_statement(options.statement, {}),
                                 policy_of(settings),
                                 !schemas.encoders.values};
  const auto driver = make_view_driver(cluster, std::move(setup));
  bool has_joined = false;
  const auto ended = work(cluster,
                          {.of = std::make_shared<connect::definition>(define_view(stored, driver)),
                           .client = config_for_view(cluster),
                           .log = log,
                           .memory_bytes = writer_memory_bytes,
                           .commit_interval = options.step_interval},
                          *report, term.stop_token(), has_joined);
  if (ended) driver->save();
  if (!ended && !has_joined) report_failed_start(cluster, target, options, ended.error());
  return ended ? program::exit_ok : program::fail_at_runtime(term, ended.error());
}

} // namespace pessoa::cli

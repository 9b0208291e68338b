#include "tools/cli/sql/stored_view.hpp"

#include "client/cluster_state.hpp"
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "client/worker/topic_claim.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/files/private_directory.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/call_thread.hpp"
#include "services/connect/command/prometheus.hpp"
#include "services/connect/runtime/worker.hpp"
#include "services/program/metrics_page.hpp"
#include "services/program/values.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/settings_check.hpp"
#include "services/streams/worker/local_state.hpp"
#include "services/view/spill_files.hpp"
#include "services/view/view_source.hpp"
#include "tools/cli/sql/view_preview.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

namespace pessoa::cli {

namespace {

constexpr size_t writer_memory_bytes = 64 << 20;
constexpr size_t batch_overhead_bytes = 128;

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

// Before anything is created. Returns the size of the largest result that the output takes.
client::result<size_t> check_output(const client::cluster& cluster, const std::string& target,
                                    const std::string& owner, bool has_other_state) {
  const auto found = client::admin{cluster}.describe_topic(target);
  if (!found && found.error().code != ec::unknown_topic) return found.error();
  const auto limit =
      found ? std::stoll(found->topic.config.at("max.message.bytes")) : topic_config{}.max_message_bytes;
  const auto bytes_max = std::max(static_cast<size_t>(limit), batch_overhead_bytes) - batch_overhead_bytes;
  if (!found) return bytes_max;
  const auto& topic = found->topic;
  if (!topic.owner.empty() && topic.owner != owner) return client::owned_by_another(topic, owner);
  if (topic.owner.empty() && std::ranges::any_of(found->partitions, [](const auto& each) {
        return each.high_watermark > each.log_start;
      }))
    return client::with_remedy(
        ec::topic_owned,
        joined("topic ", target, " has records that this view has not written, and it would delete them"),
        joined("insert into another topic; or, to replace those records, ",
               has_other_state ? "stop the workers of the earlier statement, and " : "",
               "run: ", hand_over_command(target, owner)));
  if (!is_compacted(topic) || client::has_retention(topic))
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

client::result<streams::state_directory> open_state_directory(persistence::storage_env& disk,
                                                              const streams::settings& settings,
                                                              const std::string& name,
                                                              program::console& term) {
  PESSOA_TRY(const auto root, streams::find_state_dir(settings));
  if (const auto trouble = restrict_to_owner(joined(root, '/', name)))
    term.warn(joined("other users may be able to read ", root, '/', name, ": ", trouble.message()));
  return streams::state_directory::open(disk, root, name);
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

client::result<void> work(const client::cluster& cluster, const connect::worker_options& options,
                          program::metrics_page* page) {
  const auto& core = cluster.internals()->core;
  const program::interrupts signals;
  connect::call_thread calls;
  connect::worker running{core, calls, options};
  const program::end_watch watch{signals, -1, running.waker()};
  std::optional<client::result<void>> ended;
  bool is_stopping = false;
  for (auto report_at = core->now(); !(ended = running.step()); running.wait()) {
    if (signals.raised() && !std::exchange(is_stopping, true)) running.stop();
    if (page == nullptr || core->now() < report_at) continue;
    report_at = core->now() + std::chrono::seconds{1};
    const auto now = running.current_metrics();
    page->update(connect::to_prometheus({{options.of->name, now}}),
                 now.blocked_tasks + now.retrying_tasks > 0 ? "blocked or retrying" : "");
  }
  if (const auto counts = running.current_metrics().records; *ended)
    options.log(program::format_count(counts.written) + " results written, "
                + program::format_count(counts.bad) + " rows left out");
  return *ended;
}

} // namespace

std::string view_name_of(const continuous_options& options, const std::string& target) {
  auto name = application_of(options, target);
  if (connect::is_connector_name(name) || !check_topic_name(name)) return name;
  const auto suffix = fmt::format("-{:08x}", crc32c(as_bytes(name)));
  std::ranges::replace(name, '.', '_');
  return name.substr(0, connect::connector_name_bytes_max - suffix.size()) + suffix;
}

bool has_run_as_view(const client::cluster& cluster, const std::string& target,
                     const continuous_options& options) {
  const auto name = view_name_of(options, target);
  // The user of another query has no right on a view's state topic, and the audit log would note the question.
  const auto output = cluster.topic(target);
  return output && output->owner == joined(query_owner_prefix, name)
         && cluster.topic(connect::state_topic_of(name));
}

int run_stored_view(const client::cluster& cluster, const query::planned_query& query,
                    const schemas::record_schemas& schemas, const std::string& target,
                    const continuous_options& options, const query_planner& plan_again,
                    program::console& term) {
  const auto& settings = options.worker.settings;
  const auto name = view_name_of(options, target);
  for (const auto& each : {name, target})
    if (const auto valid = check_topic_name(each); !valid)
      return term.usage(valid.error().message, "pessoa sql");
  const auto bytes_max = check_output(cluster, target, joined(query_owner_prefix, name), !options.is_new);
  if (!bytes_max) return program::fail_at_runtime(term, bytes_max.error());
  const auto disk = persistence::make_posix_storage_env();
  const auto directory = open_state_directory(*disk, settings, name, term);
  if (!directory)
    return program::fail_at_runtime(term,
                                    streams::with_remedy_for(remedy_wording::sql, directory.error(), name));
  std::unique_ptr<program::metrics_page> page;
  if (options.worker.metrics_address) {
    auto started = program::metrics_page::start(*options.worker.metrics_address);
    if (!started) return term.fail(started.error());
    page = std::move(*started);
    term.say("metrics at http://" + page->address() + "/metrics");
  }
  program::announce(term, cluster);
  const auto mutex = std::make_shared<std::mutex>();
  const auto log = [&term, mutex, name](const std::string& line) {
    const std::lock_guard lock{*mutex};
    term.log(name + ": " + line);
  };
  auto setup = make_view_setup(cluster, query, options, plan_again, log,
                               [log](const std::string& text) { log("warning: " + text); });
  setup.open_disk = std::bind_front(view::make_spill_files, std::ref(*disk), directory->path() + "/view");
  setup.encode = make_encoder(schemas, target, *bytes_max);
  const view::stored_view stored{name, output_for(query, target, settings), options.statement,
                                 policy_of(settings), !schemas.encoders.values};
  const auto ended = work(cluster,
                          {.of = std::make_shared<connect::definition>(
                               define_view(stored, make_view_driver(cluster, std::move(setup)))),
                           .client = config_for_view(cluster),
                           .log = log,
                           .memory_bytes = writer_memory_bytes,
                           .commit_interval = options.step_interval},
                          page.get());
  return ended ? program::exit_ok : program::fail_at_runtime(term, ended.error());
}

} // namespace pessoa::cli

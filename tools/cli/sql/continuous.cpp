#include "tools/cli/sql/continuous.hpp"

#include "client/scan.hpp"
#include "client/worker/state_proof.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "services/program/values.hpp"
#include "services/query/column_loss.hpp"
#include "services/query/flag_migration.hpp"
#include "services/query/regrouping.hpp"
#include "services/query/schema_watch.hpp"
#include "services/query/statement_record.hpp"
#include "services/query/topology.hpp"
#include "services/sql/planner/operator_plan.hpp"
#include "services/streams/core/column_tags.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/worker/start_failure.hpp"
#include "services/view/adoption.hpp"
#include "tools/cli/streams/preview.hpp"
#include "tools/cli/streams/worker_setup.hpp"

#include <algorithm>
#include <atomic>

namespace pessoa::cli {

namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;

constexpr const char* preview_name = "sql-preview";
constexpr auto quiet_time = 3s, silent_loading_time = 1s, planning_interval_min = 1s;
constexpr std::chrono::milliseconds windowed_row_wait_max = 5s;
constexpr size_t worker_memory_bytes_min = 16 << 20;

bool has_closing_windows(const sql::plan& plan) { return plan.window() != nullptr; }

bool joins_stream_with_tables(const sql::plan& plan) {
  return plan.sources.size() > 1 && plan.sources.back().is_table;
}

// The grace of a window is event time, and may be days. A record that waits holds up its partition.
std::chrono::milliseconds row_wait_of(const sql::plan& plan, const continuous_options& options) {
  if (!options.grace || !joins_stream_with_tables(plan)) return 0ms;
  return has_closing_windows(plan) ? std::min(*options.grace, windowed_row_wait_max) : *options.grace;
}

void warn_of_compacted_target(const client::cluster& cluster, const std::string& target,
                              program::console& term) {
  if (auto found = cluster.topic(target); found && is_compacted(*found))
    term.warn(
        target
        + " is compacted, so it keeps one result for each key, and refuses those without one; results keep "
          "the keys of their input records");
}

bool has_definition(const streams::topology_record& earlier, const char* name,
                    const std::string& definition) {
  const auto found = earlier.names.find(name);
  return found != earlier.names.end() && (found->second.definition + ';').contains(definition + ';');
}

// Gives an INSERT that decodes values a source of schemas that notices a newer description. Null for other queries.
std::shared_ptr<query::schema_watch> watch_schemas(const client::cluster& cluster,
                                                   query::planned_query& query,
                                                   schemas::record_schemas& schemas, bool inserts) {
  if (!inserts || !query.decoding.parts.values) return nullptr;
  auto out = std::make_shared<query::schema_watch>(cluster, query);
  query.decoding.source = schemas.decoding.source = out;
  return out;
}

class continuous_run {
public:
  continuous_run(const client::cluster& cluster, const query::planned_query& query,
                 const schemas::record_schemas& schemas, const continuous_options& options,
                 const query::schema_watch* watch, const program::interrupts& signals, program::console& term)
      : cluster_(cluster), query_(query), plan_(*query.plan), options_(options), flags_(options.worker),
        memory_bytes_(flags_.settings.memory_bytes), term_(term), signals_(signals), schema_watch_(watch),
        schemas_(schemas, [&term](const std::string& text) { term.warn(text); }) {
    if (joins_stream_with_tables(plan_))
      flags_.settings.memory_bytes =
          std::max(memory_bytes_ / 4, std::min(memory_bytes_, worker_memory_bytes_min));
  }

  client::result<void> run(const std::optional<std::string>& target) {
    if (const auto checked = target ? check_columns(*target) : client::result<void>{}; !checked)
      return report_failed_start(cluster_, target, options_, checked.error());
    if (const auto loaded = load_tables(); !loaded && !needs_new_plan())
      return report_failed_start(cluster_, target, options_, loaded.error());
    if (signals_.raised() || needs_new_plan()) return {};
    if (!target) schemas_.preview_signals = &signals_;
    const std::string application = target ? application_of(options_, *target) : preview_name;
    const auto output = target.value_or(preview_name);
    const query::topology_options wanted{options_.grace.value_or(0ms), options_.emits_updates, tables_.get(),
                                         plan_.grouping && !plan_.stream_join ? &earlier_rows_ : nullptr};
    topology_ = std::make_unique<query::sql_topology>(plan_, application, output, wanted, schemas_);
    topology_->record_statement(options_.statement);
    topology_->on_first_record([this] { note_first_record(); });
    if (target) topology_->tag_descriptions(query_.topics, *target, read_columns_);
    auto ended = target ? insert(*target) : follow();
    report(true);
    if (ended || has_first_record_) return {};
    return streams::with_remedy_for(remedy_wording::sql, ended.error(), application);
  }

  // A topic has got the record that settles its types.
  [[nodiscard]] bool has_first_record() const { return has_first_record_; }

private:
  [[nodiscard]] bool needs_new_plan() const {
    return has_first_record_ || (schema_watch_ != nullptr && schema_watch_->has_changed());
  }

  void note_first_record() {
    has_first_record_ = true;
    stop_.request_stop();
  }

  client::result<void> check_columns(const std::string& target) {
    auto columns = sql::compare_read_columns(plan_, options_.earlier.read_columns);
    PESSOA_CHECK(query::report_column_losses(plan_, columns, application_of(options_, target), target,
                                             [this](const std::string& text) { term_.warn(text); }));
    read_columns_ = std::move(columns.to_record);
    return {};
  }

  client::result<void> load_tables() {
    if (!joins_stream_with_tables(plan_)) return {};
    const bool has_inner_join =
        !std::ranges::all_of(std::span{plan_.sources}.subspan(1), &sql::source_plan::is_left_join);
    query::followed_tables::options wanted{
        memory_bytes_, flags_.settings.on_bad_record != streams::bad_record_policy::stop,
        has_inner_join && !options_.drops_unmatched, row_wait_of(plan_, options_)};
    wanted.on_first_record = [this] { note_first_record(); };
    PESSOA_TRY(tables_, query::followed_tables::start(cluster_, query_, wanted));
    const auto began = steady_clock::now();
    for (bool has_said = false; !tables_->is_loaded() && signals_.wait_for(5ms);) {
      if (steady_clock::now() - began > silent_loading_time && !std::exchange(has_said, true))
        term_.say("reading the joined tables");
      for (const auto& each : tables_->take_warnings())
        term_.warn(each);
    }
    return check_tables();
  }

  [[nodiscard]] client::result<void> check_tables() const {
    const auto failure = tables_ ? tables_->failure() : std::nullopt;
    return failure ? *failure : client::result<void>{};
  }

  // The worker refuses a state with other definitions.
  [[nodiscard]] client::result<void> migrate_state(const std::string& target) const {
    const auto& earlier = options_.earlier;
    const auto rules = query::recorded_rules(earlier.statement);
    if (rules == 1 && plan_.window() != nullptr && plan_.window()->has_local_days && !earlier.names.empty())
      return sql::query_failure{
          ec::invalid_config,
          "the stored windows begin at midnight UTC, and windows of days now follow --time-zone",
          "to go on with them, write their lengths in hours, as in '24 hours'"}
          .why;
    if ((plan_.grouping && !has_definition(earlier, query::totals_name, plan_.grouping->definition))
        || (plan_.stream_join
            && !has_definition(earlier, query::matches_name, plan_.stream_join->definition)))
      return {};
    const auto application = application_of(options_, target);
    PESSOA_CHECK(query::regroup(cluster_, plan_, *topology_,
                                {application, target, rules, options_.grace.value_or(0ms)},
                                [this](const std::string& text) { term_.say(text); }));
    if (rules < query::present_rules)
      term_.say(application
                + " began under release 0.5 or earlier; later records follow the rules of this one");
    return {};
  }

  client::result<void> insert(const std::string& target) {
    auto migrated = options_.follows_earlier_release() ? migrate_state(target) : client::result<void>{};
    if (migrated)
      migrated = query::migrate_flags(
          cluster_, plan_, *topology_, schemas_,
          {application_of(options_, target), target, options_.grace.value_or(0ms), flags_.settings.replicas},
          options_.earlier, [this](const std::string& text) { term_.say(text); });
    if (!migrated) return report_failed_start(cluster_, target, options_, migrated.error());
    if (const auto& table = plan_.sources.front(); table.is_table && options_.has_changed())
      term_.warn("the changed statement applies only to later records, because this query copies "
                 + table.topic
                 + " record by record; to apply it to the rows that are left, stop the query and run: "
                 + command_for("group seek", application_of(options_, target), "--to start"));
    if (plan_.writes_table()) {
      const auto prepared =
          prepare_table_target(cluster_, query_.topics.front(), target, flags_.settings, term_);
      if (!prepared) return report_failed_start(cluster_, target, options_, prepared.error());
    } else if (!plan_.grouping && !plan_.sets_key) {
      warn_of_compacted_target(cluster_, target, term_);
    }
    flags_.settings.on_metrics = [this](const streams::metrics& now) {
      if (!check_tables()) stop_.request_stop();
      watch(now.records_read, now.tasks > 0 && now.running_tasks == now.tasks && now.lag == 0);
    };
    flags_.settings.explain_end = [this, &target](const client::result<void>& outcome) {
      return explain_end(outcome, application_of(options_, target));
    };
    return flags_.settings.explain_end(
        run_worker(topology_->application(), cluster_, flags_, term_, signals_, stop_));
  }

  [[nodiscard]] client::result<void> explain_end(const client::result<void>& outcome,
                                                 const std::string& application) const {
    const auto ended = outcome ? check_tables() : outcome;
    if (ended || needs_new_plan()) return {};
    auto why = streams::with_remedy_for(remedy_wording::sql, ended.error(), application);
    if (why.reason == error_reason::group_refuses_member || why.reason == error_reason::group_is_queue)
      why.hint = "stop the workers of the other statement, or give this one a --name of its own";
    if (why.reason == error_reason::topology_changed) why.message.insert(0, name_added_totals());
    return why;
  }

  [[nodiscard]] std::string name_added_totals() const {
    const auto stored = options_.earlier.names.find(query::totals_name);
    if (!plan_.grouping || stored == options_.earlier.names.end()) return {};
    std::vector<std::string> added;
    for (const auto& each : plan_.grouping->totals)
      if (!stored->second.definition.contains(' ' + each.text)) added.push_back(each.text);
    return added.empty()
               ? ""
               : "you have added " + program::join(added, " and ") + ", which the stored groups lack; ";
  }

  client::result<void> follow() {
    preview_options options{.to = preview_name,
                            .settings = flags_.settings,
                            .prints_keys = plan_.writes_table() || plan_.sets_key,
                            .decoding = schemas_.of_results()};
    options.settings.log = [this](const std::string& line) { term_.log(line); };
    for (const auto& each : plan_.sources)
      if ((options.from.empty() || !each.is_table) && !std::ranges::contains(options.from, each.topic))
        options.from.push_back(each.topic);
    sql::memory_budget memory{memory_bytes_, "or raise --memory"};
    auto& state = memory.open("the state of the preview", "run it as an INSERT, whose state is on disk");
    size_t counted = 0;
    options.check = [&](const streams::metrics& now, size_t stored_bytes) -> client::result<void> {
      try {
        state.resize(std::exchange(counted, stored_bytes), stored_bytes);
      } catch (const sql::query_failure& failure) {
        return failure.why;
      }
      if (has_first_record_) return {ec::shutting_down, "it needs a new plan"};
      watch(now.records_read, true);
      if (!term_.output_error().empty()) return {ec::storage_failed, term_.output_error()};
      PESSOA_CHECK(check_partitions(options.from));
      return check_tables();
    };
    return preview(topology_->application(), cluster_, options, term_, signals_);
  }

  // A preview has a task for each partition of its start.
  client::result<void> check_partitions(const std::vector<std::string>& inputs) {
    if (steady_clock::now() - partitions_checked_at_ < 1s) return {};
    partitions_checked_at_ = steady_clock::now();
    for (const auto& before : query_.topics)
      if (const auto now = cluster_.topic(before.name); now && std::ranges::contains(inputs, before.name)
                                                        && now->partitions.size() > before.partitions.size())
        return sql::query_failure{ec::unknown_partition, "topic " + before.name + " has got more partitions",
                                  "start the preview again"}
            .why;
    return {};
  }

  void watch(uint64_t records_read, bool is_at_end) {
    const auto now = steady_clock::now();
    if (std::exchange(records_read_, records_read) != records_read || !is_at_end) busy_at_ = now;
    const bool is_quiet = now - busy_at_ >= quiet_time;
    report(is_quiet);
    const bool holds_results = (has_closing_windows(plan_) && !options_.emits_updates)
                               || (plan_.stream_join && plan_.sources[1].is_left_join);
    if (is_quiet && holds_results && !flags_.settings.close_when_idle
        && !std::exchange(has_named_idleness_, true))
      term_.say(std::string{"the input has stopped, and "}
                + (plan_.stream_join ? "the latest records without a match are held back"
                                     : "the latest windows remain open")
                + " until later records arrive; --close-when-idle lets the clock close them");
  }

  void report(bool at_end) {
    for (const auto& each : topology_->take_warnings(at_end))
      term_.warn(each);
    if (const auto notice = plan_.zone.take_notice()) term_.say(*notice);
  }

  const client::cluster& cluster_;
  const query::planned_query& query_;
  const sql::plan& plan_;
  const continuous_options& options_;
  worker_flags flags_;
  size_t memory_bytes_;
  program::console& term_;
  const program::interrupts& signals_;
  const query::schema_watch* schema_watch_; // may be null
  query::stream_schemas schemas_;
  reports::earlier_rows earlier_rows_{cluster_};
  std::stop_source stop_;
  std::atomic<bool> has_first_record_ = false;
  std::unique_ptr<query::followed_tables> tables_;
  std::unique_ptr<query::sql_topology> topology_;
  std::set<std::string> read_columns_;
  uint64_t records_read_ = 0;
  steady_clock::time_point busy_at_ = steady_clock::now(), partitions_checked_at_ = busy_at_;
  bool has_named_idleness_ = false;
};

// The worker refuses those, and names the way to bring the state back.
bool has_restored_offsets(const client::cluster& cluster, const std::string& application) {
  const auto group = client::admin{cluster}.describe_group(application);
  return group && std::ranges::any_of(group->offsets, [&cluster](const client::group_offset& each) {
           const auto topic = cluster.topic(each.at.topic);
           return client::has_state_writes(each.metadata) && topic && topic->restore_source != 0;
         });
}

// A state that begins empty must have all input before it, and no earlier results beside it.
client::result<void> prepare_state(const client::cluster& cluster, const sql::plan& plan,
                                   const std::string& target, const continuous_options& options,
                                   program::console& term) {
  const auto& names = options.earlier.names;
  if ((!plan.grouping || names.contains(query::totals_name))
      && (!plan.stream_join || names.contains(query::matches_name)))
    return {};
  const auto application = application_of(options, target);
  if (const auto earlier = recall_types(cluster, target, options); earlier && earlier->has_committed())
    return sql::query_failure{ec::invalid_config,
                              joined(application, " has run without this ",
                                     plan.grouping ? "aggregate" : "join",
                                     ", which would leave out the records that it has read"),
                              "insert into another topic; or start over with: " + earlier->reset_commands}
        .why;
  if (!plan.grouping || !plan.writes_table()
      || (options.is_new() && has_restored_offsets(cluster, application)))
    return {};
  return settle_earlier_results(cluster, application, target, options.on_earlier_results, term);
}

// A team that has rights only on a prefix gets a name that begins with that of the output.
client::result<std::string> choose_name(const client::cluster& cluster, const std::string& target,
                                        program::console& term) {
  const auto usual = "sql-" + target, within_prefix = target + ".query";
  const auto earlier = find_earlier_runs(cluster, usual, term);
  if (earlier && !earlier->stages.empty()) return usual;
  // Asking for a topic by name would leave a denial in the audit log of a user who has only the usual rights.
  if (earlier) {
    PESSOA_TRY(const auto visible, cluster.topics());
    if (!std::ranges::contains(visible, streams::topology_topic(within_prefix), &client::topic_info::name))
      return usual;
  }
  const auto other = find_earlier_runs(cluster, within_prefix, term);
  if (other && !other->stages.empty()) return within_prefix;
  if (earlier || earlier.error().code != ec::topic_denied || !other) return usual;
  // The user may have lost the rights on a query that has run.
  const auto output = client::admin{cluster}.describe_topic(target);
  if (!output && output.error().code != ec::unknown_topic) return output.error();
  if (!output || std::ranges::all_of(output->partitions, [](const auto& each) {
        return !each.error && each.high_watermark == 0;
      }))
    return within_prefix;
  return sql::query_failure{
      ec::topic_denied,
      joined("topic ", target, " has records, and this user cannot see whether the query ", usual,
             " has written them"),
      "ask for the rights that --rights prints; or, for a new query, give --name " + within_prefix}
      .why;
}

bool filters_groups(const sql::plan& of) {
  const auto is_filter = [](const sql::operator_plan& each) {
    return std::holds_alternative<sql::filter_plan>(each.of);
  };
  return !of.grouping.value().having.empty()
         || (of.tree && std::ranges::any_of(of.tree->behind_groups, is_filter));
}

bool has_changed_description(const client::cluster& cluster, const query::planned_query& query) {
  return std::ranges::any_of(query.topics, [&cluster](const client::topic_info& before) {
    const auto now = cluster.topic(before.name);
    return now && streams::has_other_description(*now, streams::description_version(before));
  });
}

// Waits out an outage, until a signal comes.
client::result<query::planned_query>
plan_after_change(const client::cluster& cluster, const std::string& target, continuous_options& options,
                  const query_planner& plan, const program::interrupts& signals, program::console& term) {
  const program::end_watch cancel{signals, -1, [&cluster] { client::cluster{cluster}.close(); }};
  for (bool has_said = false;; has_said = true) {
    const auto earlier = streams::fetch_record(cluster, application_of(options, target));
    const bool is_known = earlier || earlier.error().code == ec::not_found;
    if (is_known) options.earlier = earlier ? *earlier : streams::topology_record{};
    options.accepts_changed_types = false; // it is meant for the change that the user has seen
    auto planned = is_known ? plan(options) : client::result<query::planned_query>{earlier.error()};
    if (planned || !query::is_temporary(planned.error()) || signals.raised()) return planned;
    if (!has_said) term.log("waiting: " + client::to_string(planned.error()));
    if (!signals.wait_for(planning_interval_min)) return planned;
  }
}

// A worker that has ended by itself without an error has seen a description change. One that has failed may have met the
// records that followed the change.
client::result<void> run_with_current_plans(const client::cluster& cluster, query::planned_query query,
                                            schemas::record_schemas schemas,
                                            const std::optional<std::string>& target,
                                            continuous_options options, const query_planner& plan_again,
                                            program::console& term) {
  const program::interrupts signals{term.stop_token()};
  PESSOA_TRY(options.worker.report, open_metrics(options.worker, term)); // one page for all plans
  for (;;) {
    const auto began = steady_clock::now();
    bool has_first_record = false;
    {
      const auto watch = watch_schemas(cluster, query, schemas, target.has_value());
      continuous_run run{cluster, query, schemas, options, watch.get(), signals, term};
      auto ended = run.run(target);
      if ((!target && !run.has_first_record()) || signals.raised()
          || (!ended && !has_changed_description(cluster, query))) {
        // The thread of the tables may be waiting for a node.
        client::cluster{cluster}.close();
        return ended;
      }
      has_first_record = run.has_first_record();
    }
    term.say(has_first_record ? "a source has its first records, which settle the types of its fields"
                              : "the description of a source has changed; the query goes on from its last "
                                "commit with the new one");
    // The servers of another registry may disagree for a while.
    if (!has_first_record && !signals.wait_for(began + planning_interval_min - steady_clock::now()))
      return {};
    if (!target) term.say("the preview begins again");
    auto planned = target ? plan_after_change(cluster, *target, options, plan_again, signals, term)
                          : plan_again(options);
    if (signals.raised()) return {};
    if (!planned) return report_failed_start(cluster, target, options, planned.error());
    for (const auto& each : planned->plan->warnings)
      if (std::ranges::count(query.plan->warnings, each) == 0) term.warn(each);
    query = std::move(*planned);
  }
}

} // namespace

bool continuous_options::has_changed() const {
  const auto checksum = query::recorded_checksum(earlier.statement);
  return !checksum.empty() && checksum != query::statement_checksum(statement);
}

// Without a state, their record is like that of a query of release 0.4, whose rules no other statement needs.
bool continuous_options::follows_flags() const {
  return query::has_state_of_flags(earlier)
         || (!is_new() && earlier.names.empty() && query::recorded_rules(earlier.statement) == 1
             && query::recorded_checksum(earlier.statement) != query::statement_checksum(statement));
}

bool continuous_options::follows_earlier_release() const {
  const auto types = sql::type_record::decode(earlier.types);
  return !is_new() && !earlier.is_view() && !follows_flags() && (!types || !types->divides_integers);
}

std::string application_of(const continuous_options& options, const std::string& target) {
  return options.name.value_or("sql-" + target);
}

client::result<void> recall_earlier_runs(const client::cluster& cluster, const std::string& target,
                                         continuous_options& options, program::console& term) {
  if (!options.name) {
    PESSOA_TRY(options.name, choose_name(cluster, target, term));
  }
  const auto application = application_of(options, target);
  PESSOA_TRY(options.earlier, find_earlier_runs(cluster, application, term));
  if (query::recorded_rules(options.earlier.statement) > query::present_rules)
    return sql::query_failure{ec::invalid_config,
                              application + " began under a later release, whose rules this one lacks",
                              "upgrade this worker, or run the query with a new --name and a new topic"}
        .why;
  return {};
}

std::optional<sql::earlier_run> recall_types(const client::cluster& cluster, const std::string& target,
                                             const continuous_options& options) {
  if (options.is_new()) return std::nullopt;
  std::vector<std::string> definitions;
  for (const auto& [name, recorded] : options.earlier.names)
    definitions.push_back(recorded.definition);
  const auto application = application_of(options, target);
  const auto has_committed = [&cluster, application] {
    const auto group = client::admin{cluster}.describe_group(application);
    if (!group) return group.error().code != ec::not_found;
    return std::ranges::any_of(group->offsets, [](const auto& each) { return each.committed > 0; });
  };
  return sql::earlier_run{sql::type_record::decode(options.earlier.types),
                          options.has_changed(),
                          has_committed,
                          joined(command_for("streams reset", application, "--yes"), "; ",
                                 command_for("topic delete", target, "--yes")),
                          std::move(definitions),
                          options.accepts_changed_types};
}

// A view takes any change, so its new statement settles the types anew.
std::optional<sql::field_samples> recall_samples(const continuous_options& options) {
  const auto& earlier = options.earlier;
  if (options.is_new() || options.follows_flags()
      || (options.has_changed() && (earlier.is_view() || view::can_adopt(earlier))))
    return sql::field_samples{};
  return sql::type_record::decode(earlier.types).value_or(sql::type_record{}).samples;
}

client::error report_failed_start(const client::cluster& cluster, const std::optional<std::string>& target,
                                  const continuous_options& options, client::error why) {
  if (target && !options.is_new() && !options.is_trial)
    streams::report_start_failure(cluster, application_of(options, *target), options.worker.settings, why);
  return why;
}

int run_continuous(const client::cluster& cluster, const query::planned_query& query,
                   const schemas::record_schemas& schemas, const std::optional<std::string>& target,
                   const continuous_options& options, const query_planner& plan_again,
                   program::console& term) {
  const bool has_event_time = has_closing_windows(*query.plan) || query.plan->stream_join;
  if (has_event_time && !options.grace)
    return term.refuse(
        program::exit_usage, "a continuous window or join of streams needs --grace",
        "say how long it waits for records that are out of order, such as --grace 10s or --grace 0s");
  const bool has_needless_grace = options.grace && !joins_stream_with_tables(*query.plan);
  if (!has_event_time && (has_needless_grace || options.worker.settings.close_when_idle))
    return term.usage(has_needless_grace ? "--grace needs a window, or a join that begins with a stream"
                                         : "--close-when-idle needs a window or a join of streams",
                      "pessoa sql");
  if (options.emits_updates && (!has_closing_windows(*query.plan) || query.plan->window()->is_session))
    return term.usage("--emit updates needs tumble or hop", "pessoa sql");
  if (options.emits_updates && filters_groups(*query.plan))
    return term.usage(
        "--emit updates cannot take back a result that stops meeting HAVING: leave one of them out",
        "pessoa sql");
  if (schemas.encoders.keys && !query.plan->grouping && !query.plan->sets_key)
    return term.usage(
        "--encode-keys needs GROUP BY or AS _key: other results keep the keys of their input records",
        "pessoa sql");
  for (const auto& each : query.plan->warnings)
    term.warn(each);
  if (options.is_trial) return program::exit_ok;
  if (target)
    if (const auto prepared = prepare_state(cluster, *query.plan, *target, options, term); !prepared)
      return program::fail_at_runtime(term, report_failed_start(cluster, target, options, prepared.error()));
  const auto ended = run_with_current_plans(cluster, query, schemas, target, options, plan_again, term);
  return ended ? program::exit_ok : program::fail_at_runtime(term, ended.error());
}

} // namespace pessoa::cli

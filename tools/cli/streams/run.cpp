// pessoa streams run APP --from TOPIC [--to TOPIC] ...
#include "pessoa/streams/run.hpp"
#include "client/scan.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "services/query/day_calendar.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/worker/start_failure.hpp"
#include "services/types/local_days.hpp"
#include "tools/cli/streams/commands.hpp"
#include "tools/cli/streams/event_time.hpp"
#include "tools/cli/streams/pipeline.hpp"
#include "tools/cli/streams/pipeline_text.hpp"
#include "tools/cli/streams/preview.hpp"
#include "tools/cli/streams/worker_command.hpp"
#include "tools/cli/streams/worker_setup.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct run_options {
  pipeline_options pipeline;
  worker_flags worker;
  std::optional<std::string> to;
  bool ends = false;
};

// As in SQL, windows that are written in whole days follow the zone. An application keeps those with which it has begun.
client::result<void> choose_calendar(const client::cluster& cluster, run_options& o, program::console& term) {
  auto& pipeline = o.pipeline;
  const auto& zone = pipeline.time_zone;
  if (!pipeline.window || types::is_always_utc(zone)) return {};
  const auto advance = pipeline.advance.value_or(*pipeline.window).count();
  if (advance <= 0) return {}; // the topology refuses it
  bool follows_zone = false;
  if (pipeline.window->count() % types::ms_per_day == 0 && advance % types::ms_per_day == 0) {
    PESSOA_TRY(const auto earlier,
               o.to ? find_earlier_runs(cluster, pipeline.application, term) : streams::topology_record{});
    const auto totals = earlier.names.find(pipeline_totals_name);
    follows_zone = totals == earlier.names.end()
                       ? pipeline.counts_days
                       : totals->second.definition.find(streams::calendar_prefix) != std::string::npos;
    if (follows_zone) pipeline.calendar = query::calendar_of(zone);
    if (follows_zone != pipeline.counts_days) {
      term.warn(joined("this application keeps its windows, which begin at midnight ",
                       follows_zone ? "in " + zone.name() : "UTC", "; for ",
                       follows_zone ? "days of 24 hours" : "the days of " + zone.name(),
                       ", run it with a new id and a new topic"));
      return {};
    }
  }
  if (const auto warning = follows_zone ? std::nullopt : types::warn_of_utc_windows(zone, advance))
    term.warn(*warning);
  return {};
}

// Producers may disagree on a key's partition. An application keeps the choice with which its state has begun.
client::result<void> choose_repartition(const client::cluster& cluster, run_options& o,
                                        program::console& term) {
  auto& pipeline = o.pipeline;
  if (pipeline.aggregates.empty() || pipeline.key || pipeline.trusts_partitions) return {};
  PESSOA_TRY(const auto earlier,
             o.to ? find_earlier_runs(cluster, pipeline.application, term) : streams::topology_record{});
  const auto may_split_keys = [&cluster](const std::string& name) {
    const auto input = cluster.topic(name); // the worker reports a failure
    return !input || input->partitions.size() > 1;
  };
  pipeline.repartitions = earlier.names.contains(pipeline_totals_name)
                              ? earlier.names.contains(pipeline_repartition_name)
                              : std::ranges::any_of(pipeline.from, may_split_keys);
  return {};
}

client::result<void> prepare_filtered_copy(const client::cluster& cluster, const run_options& o,
                                           program::console& term) {
  const auto& pipeline = o.pipeline;
  if (!o.to || !pipeline.where || !pipeline.aggregates.empty()) return {};
  for (const auto& name : pipeline.from) {
    const auto input = cluster.topic(name);
    if (!input) return {}; // the worker reports it
    if (pipeline.deletes_unmatched)
      return prepare_table_target(cluster, *input, *o.to, o.worker.settings, term);
    if (is_compacted(*input) && expressions::find_column_uses(*pipeline.where).reads_value)
      term.warn(name + " is compacted, and a row that changes and stops matching --where is not deleted from "
                + *o.to + "; give --delete-unmatched" + (pipeline.key ? " and leave out --key" : ""));
  }
  return {};
}

int run_application(program::console& term, run_options o) {
  auto contradiction = find_contradiction(o.pipeline);
  if (o.ends && o.to)
    contradiction =
        "-e is for a preview: a worker cannot know that its input has ended; see --close-when-idle";
  if (o.to && std::ranges::find(o.pipeline.from, *o.to) != o.pipeline.from.end())
    contradiction = "--to is one of the --from topics: its results would be read for ever";
  if (o.worker.metrics_address && !o.to) contradiction = "--metrics-listen needs --to";
  if (const auto& encode = o.pipeline.schemas.encode; !o.to && (encode.values == "" || encode.keys == ""))
    contradiction =
        "a preview has no output topic, so name the subject: --encode=SUBJECT or --encode-keys=SUBJECT";
  if (contradiction) return term.usage(*contradiction, "pessoa streams run");
  const auto to = o.to.value_or("pessoa-streams-preview");
  const warning_sink warn = [&term](const std::string& text) { term.warn(text); };
  const auto absences = std::make_shared<expressions::absence_watch>(warn);
  if (const auto valid = check_expressions(o.pipeline); !valid)
    return term.refuse(program::exit_usage, valid.error().message, valid.error().hint);

  const auto cluster = connect(o.worker, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto reword = [application = o.pipeline.application](const client::error& why) {
    return streams::with_remedy_for(remedy_wording::command, why, application);
  };
  o.worker.settings.statement = pipeline_as_command(o.pipeline, to);
  o.worker.settings.explain_end = [reword](const client::result<void>& outcome) {
    return outcome ? outcome : client::result<void>{reword(outcome.error())};
  };
  const auto reported = [&](const client::error& why) {
    if (o.to) streams::report_start_failure(*cluster, o.pipeline.application, o.worker.settings, why);
    return why;
  };
  const auto opened = schemas::open_record_schemas(o.pipeline.schemas, *cluster, term, o.to.value_or(""));
  if (!opened) return program::fail(term, reported(opened.error()));
  auto prepared = choose_calendar(*cluster, o, term);
  if (prepared) prepared = choose_repartition(*cluster, o, term);
  if (prepared) prepared = prepare_filtered_copy(*cluster, o, term);
  if (!prepared) return program::fail_at_runtime(term, reported(prepared.error()));
  const program::interrupts signals;
  query::stream_schemas schemas{*opened, warn};
  if (!o.to) schemas.preview_signals = &signals;
  const auto app = make_pipeline(o.pipeline, to, warn, absences, schemas, *cluster);
  if (!app) return program::fail(term, app.error());
  const bool has_keys = o.pipeline.key || o.pipeline.deletes_unmatched || !o.pipeline.aggregates.empty();
  const auto ended =
      o.to ? run_worker(*app, *cluster, o.worker, term, signals)
           : preview(*app, *cluster,
                     {o.pipeline.from, to, o.worker.settings, has_keys, o.ends, {}, {}, schemas.of_results()},
                     term, signals);
  if (ended && !o.to) absences->finish();
  if (ended) return program::exit_ok;
  return program::fail_at_runtime(term, reword(ended.error()));
}

void add_pipeline_flags(program::command app, pipeline_options& o) {
  using function = aggregate_column::function;
  app.add_text("--where", o.where, "EXPR that a record must satisfy");
  app.add_flag(
      "--delete-unmatched", o.deletes_unmatched,
      "Write a tombstone for a record that fails --where, so that the copy of a table loses that row");
  app.add_text("--key", o.key, "EXPR for the new key, by which records are grouped (the record's key)");
  app.add_flag(
      "--no-repartition", o.trusts_partitions,
      "Aggregate each input partition by itself, which is faster, but stops at a key that is in two");
  app.add_text(
      "--time", o.time,
      "EXPR for the event time: a date with a time, or a number since 1970 (the record's timestamp)");
  app.add_parsed("--time-zone", o.time_zone, types::time_zone::find,
                 "Of times that name none, and of windows of days, such as Europe/Lisbon or +01:00 (UTC)");
  app.add_parsed("--time-unit", o.time_unit, parse_time_unit,
                 "Of times that are numbers: s, ms, us or ns (their size tells)");
  app.add_text("--value", o.value, "EXPR for the new value (unchanged)");
  app.add_each_taken(
      "--select",
      [&o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto member, program::parse_pair(text, "--select"));
        o.select.push_back(std::move(member));
        return {};
      },
      "NAME=EXPR: a member of the new value, a JSON object; may be repeated");
  app.add_each_taken(
      "--count",
      [&o](const std::string& name) -> result<void> {
        o.aggregates.push_back({function::count, name, {}});
        return {};
      },
      "NAME for the number of records of each key");
  for (const auto& [flag, of] : {std::pair{"--sum", function::sum},
                                 {"--min", function::min},
                                 {"--max", function::max},
                                 {"--mean", function::mean}})
    app.add_each_taken(
        flag,
        [&o, flag = flag, of = of](const std::string& text) -> result<void> {
          PESSOA_TRY(const auto member, program::parse_pair(text, flag));
          o.aggregates.push_back({of, member.first, member.second});
          return {};
        },
        std::string{"NAME=EXPR: the "} + (flag + 2) + " for each key; may be repeated");
  const auto parse_length = [&o](const std::string& text) {
    o.counts_days = o.counts_days && text.find_first_of("dwyDWY") != std::string::npos;
    return program::parse_duration(text);
  };
  app.add_parsed("--window", o.window, parse_length, "Aggregate in windows of this length, such as 1m");
  app.add_parsed("--advance", o.advance, parse_length, "Begin a window this often, so that they overlap");
  app.add_parsed("--session", o.session, program::parse_duration,
                 "Aggregate in sessions that end after this gap");
  app.add_parsed("--grace", o.grace, program::parse_duration,
                 "How long a window waits for records that are out of order");
  app.add_parsed(
      program::repeated_rows_flag, o.repeated_rows, program::parse_repeat_policy,
      "For rows that a snapshot sends again: stop, skip or keep (aggregates skip where that is safe)");
  app.add_text("--emit", o.emit, "final: each window once (default); updates: after each record");
}

} // namespace

void add_streams_run(program::command root, program::invocation& inv) {
  auto o = std::make_shared<run_options>();
  auto app =
      root.add_subcommand("run", "Process a topic until Ctrl-C; processes with one APP share the work");
  app.add_text("APP", o->pipeline.application, "The application id").required();
  app.add_texts("--from", o->pipeline.from, "The input topic; may be repeated").required();
  app.add_text("--to", o->to,
               "The output topic. Without it, a preview: results are printed, and nothing is stored");
  app.add_flag("-e,--exit-at-end", o->ends, "End a preview at the end of the input, and close all windows");
  add_pipeline_flags(app, o->pipeline);
  schemas::add_decode_option(app, o->pipeline.schemas.decode);
  schemas::add_encode_options(app, o->pipeline.schemas.encode);
  schemas::add_registry_options(app, o->pipeline.schemas.registry);
  add_worker_flags(app, o->worker, "For all buffers and caches (64MiB)");
  app.footer("EXPR is an SQLite expression over key, value, timestamp and topic. value->>'a' is the member a "
             "of a JSON value as text or\n"
             "a number, for comparing and computing; value->'a' is its JSON, for copying.\n"
             "Example: pessoa streams run revenue --from orders --to revenue --where \"value->>'paid'\" "
             "--key \"value->>'shop'\" \\\n"
             "  --window 1m --grace 10s --count orders --sum \"cents=value->>'cents'\"");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_application(term, *o); }; });
}

} // namespace pessoa::cli

#include "tools/cli/sql/command.hpp"

#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/ownership_offsets.hpp"
#include "schema/seams/process_posix.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/input_source.hpp"
#include "services/formats/text_encoding.hpp"
#include "services/program/log_flag.hpp"
#include "services/program/needed_rights.hpp"
#include "services/program/values.hpp"
#include "services/query/state_names.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/tree_planner.hpp"
#include "services/streams/core/plan.hpp"
#include "services/streams/status/application_reports.hpp"
#include "tools/cli/sql/continuous.hpp"
#include "tools/cli/sql/result_printer.hpp"
#include "tools/cli/sql/stored_view.hpp"
#include "tools/cli/sql/view_preview.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

namespace {

constexpr const char* program_name = "pessoa sql";
constexpr size_t memory_bytes_default = 256 << 20, file_bytes_max = 1 << 20;
constexpr std::chrono::milliseconds progress_interval{200}, registry_retry_interval{1000};

struct sql_options {
  std::optional<std::string> statement, file;
  std::optional<result_format> output;
  bool has_exact_cells = false, follows = false, prints_rights = false;
  types::time_zone zone;
  continuous_options continuous;
  schemas::schema_flags schemas;
};

result<std::string> read_statement(const sql_options& o, program::console& term) {
  if (o.statement) return *o.statement;
  std::optional<formats::open_file> file;
  if (o.file && o.file != "-") {
    PESSOA_TRY(file, formats::open_file::open(*o.file));
  } else if (term.input_is_terminal()) {
    term.say("type a statement, and end it with Ctrl-D");
  }
  const auto bytes =
      formats::make_source(file ? file->descriptor() : term.input(), file ? *o.file : "standard input", {});
  formats::utf8_source source{*bytes};
  std::string text;
  char piece[4096];
  for (size_t size = 1; size > 0 && text.size() < file_bytes_max; text.append(piece, size)) {
    PESSOA_TRY(size, source.read(piece, sizeof piece));
  }
  return text;
}

std::optional<std::string> find_contradiction(const sql_options& o, program::command app, bool inserts) {
  if (inserts && o.follows) return "--follow previews a SELECT: leave out INSERT INTO, or --follow";
  if (o.has_exact_cells && o.output != result_format::csv) return "--exact-cells needs --output csv";
  if (inserts && o.output) return "an INSERT prints no results: leave out --output";
  if (o.follows && o.output)
    return "--follow prints values, and those of a table behind their keys: leave out --output";
  if (auto why = o.schemas.find_contradiction()) return why;
  if (inserts) return std::nullopt;
  for (const char* flag :
       {"--name", "--commit-interval", "--state-dir", "--replicas", "--metrics-listen", "--encode",
        "--encode-keys", "--drop-unmatched", "--earlier-results", "--accept-changed-types"})
    if (app.given(flag)) return std::string{flag} + " needs INSERT INTO";
  if (o.continuous.worker.settings.on_bad_record == streams::bad_record_policy::dead_letter)
    return "--on-bad-record dead-letter needs INSERT INTO: a SELECT writes nothing";
  for (const char* flag : {"--grace", "--emit", "--close-when-idle", "--wait-after-idle"})
    if (!o.follows && app.given(flag))
      return std::string{flag} + " needs INSERT INTO or --follow: in a query that ends, no record is late";
  return std::nullopt;
}

int run_select(const client::cluster& cluster, const query::planned_query& query, const sql_options& o,
               program::console& term) {
  const auto& settings = o.continuous.worker.settings;
  sql::memory_budget memory{settings.memory_bytes, "or raise --memory"};
  result_printer printer{*query.plan, o.output.value_or(result_format::table),
                         o.has_exact_cells ? formats::csv_cells::exact : formats::csv_cells::guarded, memory,
                         term};
  auto shown_at = std::chrono::steady_clock::now();
  auto check = [&](double share) -> client::result<void> {
    const auto now = std::chrono::steady_clock::now();
    if (now - shown_at < progress_interval) return {};
    shown_at = now;
    term.end_progress();
    if (!term.flush() || term.reader_gone()) return {ec::shutting_down, "the output is closed"};
    term.progress(fmt::format("{:.0f} % of the input read", 100 * share));
    return {};
  };
  auto emit = [&](sql::values result) {
    term.end_progress();
    printer.add(std::move(result));
  };
  const auto summary =
      query::run_query(cluster, query, memory, settings.on_bad_record == streams::bad_record_policy::skip,
                       {emit, [&term](const auto& text) { term.say(text); },
                        [&term](const auto& text) { term.warn(text); }, check, usable_cpus()});
  term.end_progress();
  // The program reports an output that has failed.
  if (!summary)
    return summary.error().code == ec::shutting_down && !term.flush()
               ? program::exit_ok
               : program::fail_at_runtime(term, summary.error());
  printer.finish();
  if (summary->tombstones > 0) term.say("tombstones skipped: " + program::format_count(summary->tombstones));
  if (summary->bad_records > 0)
    term.warn("bad records skipped: " + program::format_count(summary->bad_records) + ", the first in "
              + summary->first_bad_record);
  return program::exit_ok;
}

// The prefix "APP." would cover the application APP.eu too. The operators depend on the topics' settings and on
// earlier statements, so it names those of all kinds of queries.
void add_own_rights(const sql::statement& statement, const std::string& application,
                    program::needed_rights& into) {
  const auto add_topic = [&into](const std::string& topic) { into.add_own(resource_kind::topic, topic); };
  // A task's transactional id is APP.INPUT.PARTITION.
  const auto add_tasks = [&](const std::string& input) {
    into.add_own(resource_kind::transactional_id, joined(application, '.', input, ".*"));
  };
  into.add_own(resource_kind::group, application);
  add_topic(streams::topology_topic(application));
  add_topic(streams::reports_topic(application));
  add_topic(application + ".dead");
  for (const auto* name : query::store_names)
    add_topic(streams::changelog_topic(application, name));
  for (const auto* name : query::repartition_names) {
    const auto repartition = joined(application, '.', name, ".repartition");
    add_topic(repartition);
    add_topic(streams::changelog_topic(application, name));
    add_tasks(repartition);
  }
  std::ranges::for_each(sql::topics_of(statement), add_tasks);
  const auto view_state = joined(application, view_state_suffix);
  add_topic(view_state);
  into.add_own(resource_kind::transactional_id, view_state + ".0");
}

result<program::needed_rights> find_rights(const sql::statement& statement, const sql_options& o) {
  program::needed_rights rights;
  auto names = sql::topics_of(statement); // checked, because a quoted one could end with *
  for (const auto& topic : names)
    rights.add_input(topic);
  if (o.schemas.decode.any() || o.schemas.encode.any()) rights.add_input(std::string{schemas_topic});
  if (statement.target) {
    rights.add_output(names.emplace_back(*statement.target));
    const auto application = names.emplace_back(application_of(o.continuous, *statement.target));
    add_own_rights(statement, application, rights);
    rights.add_input(*statement.target); // a view compares it with its results
  }
  for (const auto& name : names)
    PESSOA_CHECK(check_topic_name(name));
  return rights;
}

int print_rights(const sql::statement& statement, const sql_options& o, program::console& term) {
  const auto rights = find_rights(statement, o);
  if (!rights) return term.usage(rights.error().message, program_name);
  term.write(rights->text());
  return program::exit_ok;
}

int run_statement(program::console& term, const sql_options& o, program::command app) {
  if (o.statement && o.file) return term.usage("give a statement or --file, not both", program_name);
  if (o.statement && o.statement->ends_with(".sql") && o.statement->find(' ') == std::string::npos)
    return term.refuse(program::exit_usage, "the argument is a statement, not a file",
                       "pessoa sql --file FILE");
  auto text = read_statement(o, term);
  if (!text) return term.fail(text.error());
  auto parsed = sql::parse_statement(std::move(*text), o.zone);
  if (!parsed) return program::fail(term, parsed.error());
  const auto target = parsed->target;
  auto continuous = o.continuous;
  continuous.statement = query::describe_conversions(o.schemas, o.zone)
                         + (continuous.emits_updates ? ", updates " : "") + parsed->text;
  continuous.encoding = o.schemas.encode;
  continuous.worker.settings.statement = parsed->text;
  if (const auto contradiction = find_contradiction(o, app, target.has_value()))
    return term.usage(*contradiction, program_name);
  if (app.given("--commit-interval")) continuous.step_interval = continuous.worker.settings.commit_interval;
  if (o.prints_rights) return print_rights(*parsed, o, term);
  const auto cluster = connect(o.continuous.worker, term);
  if (!cluster) return program::fail(term, cluster.error());
  if (target)
    if (const auto recalled = recall_earlier_runs(*cluster, *target, continuous, term); !recalled)
      return program::fail_at_runtime(term, recalled.error());
  const auto decoding = schemas::open_decoding(o.schemas, *cluster, term);
  if (!decoding)
    return program::fail(term, report_failed_start(*cluster, target, continuous, decoding.error()));
  const auto prefers = target ? prefers_view(*cluster, *parsed, continuous) : client::result<bool>{false};
  if (!prefers) return program::fail_at_runtime(term, prefers.error());
  query::query_setup setup{.zone = o.zone,
                           .is_continuous = target || o.follows,
                           .decoding = *decoding,
                           .is_view = *prefers,
                           .copies_stored_keys = target && decoding->parts.keys && !o.schemas.encode.keys};
  if (const char* alias = sql::find_record_alias(*parsed);
      alias != nullptr && continuous.follows_earlier_release() && !continuous.has_changed())
    return term.refuse(
        program::exit_failed,
        joined("AS ", alias, " now sets the ", alias + 1, ", so the results of this query would change"),
        joined("to keep the member ", alias, ", leave out AS ", alias,
               ", and list the names as in INSERT INTO t (n, ", alias, ") SELECT ..."));
  bool keeps_samples = false; // a view plans again without reading its record
  const query_planner plan = [&](const continuous_options& recalled) {
    if (target && !recalled.earlier.is_view() && !recalled.follows_flags())
      setup.earlier = recall_types(*cluster, *target, recalled);
    setup.checks_names = recalled.follows_earlier_release();
    if (setup.is_continuous && !keeps_samples) setup.samples = recall_samples(recalled);
    setup.has_changed = recalled.has_changed();
    auto planned = query::plan_query(*cluster, *parsed, setup);
    keeps_samples = keeps_samples || (planned && planned->plan->is_view());
    if (planned && keeps_samples) setup.samples = planned->plan->samples;
    return planned;
  };
  std::optional<program::interrupts> signals; // from the first outage on
  setup.on_registry_outage = [&](const client::error& why) {
    if (!signals) {
      signals.emplace(term.stop_token());
      term.warn("waiting for the registry: " + client::to_string(why));
    }
    return signals->wait_for(registry_retry_interval);
  };
  bool has_valid_text = false;
  setup.on_valid_text = [&has_valid_text] { has_valid_text = true; };
  const auto query = plan(continuous);
  if (signals && signals->raised()) return setup.is_continuous ? program::exit_ok : 128 + signals->signal();
  signals.reset();
  setup.on_registry_outage = {};
  // A new statement that is refused says nothing about the stored query.
  if (!query) {
    const bool is_new_refusal = query.error().code == ec::invalid_argument && continuous.has_changed();
    const auto why =
        is_new_refusal ? query.error() : report_failed_start(*cluster, target, continuous, query.error());
    return has_valid_text ? program::fail_at_runtime(term, why) : program::fail(term, why);
  }
  // A trial registers no schema.
  const auto schemas = schemas::open_encoding(
      *decoding, continuous.is_trial ? schemas::schema_flags{} : o.schemas, target.value_or(""));
  if (!schemas)
    return program::fail(term, report_failed_start(*cluster, target, continuous, schemas.error()));
  for (const auto& encoder : {schemas->encoders.keys, schemas->encoders.values})
    if (encoder && encoder->schema().has_local_timestamps() && !o.zone.name().empty()
        && o.zone.name() != "UTC")
      return term.refuse(program::exit_usage,
                         "the results' schema has a local timestamp, which --time-zone would shift to UTC",
                         "leave out --time-zone, or give the field a timestamp type with a zone");
  if (continuous.emits_updates && query->plan->is_view())
    return term.usage("a view always updates its windows: leave out --emit", program_name);
  if (o.follows && query->plan->is_view()) return preview_view(*cluster, *query, continuous, plan, term);
  if (query->plan->is_view())
    return run_stored_view(*cluster, *query, *schemas, *target, continuous, plan, term);
  return target || o.follows ? run_continuous(*cluster, *query, *schemas, target, continuous, plan, term)
                             : run_select(*cluster, *query, o, term);
}

result<bool> parse_emits_updates(const std::string& text) {
  if (text == "final" || text == "updates") return text == "updates";
  return error{ec::invalid_argument, pessoa::quoted(text) + " is neither final nor updates"};
}

void add_sql_flags(program::command root, sql_options& o) {
  o.continuous.worker.settings.memory_bytes = memory_bytes_default;
  root.add_text("STATEMENT", o.statement, "SELECT, or INSERT INTO ... SELECT (standard input)");
  root.add_text("--file", o.file, "Read the statement from this file");
  root.add_parsed("--output", o.output, parse_result_format,
                  "How a SELECT prints: table (default), jsonl or csv");
  root.add_flag("--exact-cells", o.has_exact_cells,
                "In CSV, put no apostrophe before text that a spreadsheet would take for a formula");
  root.add_parsed("--time-zone", o.zone, types::time_zone::find,
                  "Of times without a zone, of dates and of windows of days, such as Europe/Lisbon (UTC)");
  root.add_flag("--follow", o.follows, "Run a SELECT continuously, and print what an INSERT would write");
  root.add_parsed("--grace", o.continuous.grace, program::parse_duration,
                  "How long continuous windows and joins wait for records that are out of order");
  root.add_parsed("--emit", o.continuous.emits_updates, parse_emits_updates,
                  "final: each window of a stream once (default); updates: after each of its records");
  root.add_flag("--accept-changed-types", o.continuous.accepts_changed_types,
                "An aggregate of a stream goes on, although a column that it reads has got another type");
  root.add_flag("--drop-unmatched", o.continuous.drops_unmatched,
                "A stream's record that finds no row in a joined table does not become a dead letter");
  root.add_parsed("--earlier-results", o.continuous.on_earlier_results, parse_earlier_results,
                  "What a new aggregate of a stream does with the rows in its output: delete or keep");
  root.add_text("--name", o.continuous.name, "The application id of an INSERT (sql-TOPIC)");
  root.add_flag("--rights", o.prints_rights,
                "Print the rights that the statement needs on a secured cluster, and run nothing");
  schemas::add_decode_option(root, o.schemas.decode);
  schemas::add_encode_options(root, o.schemas.encode);
  schemas::add_registry_options(root, o.schemas.registry);
  add_worker_flags(root, o.continuous.worker, "For tables, and for the state of a SELECT (256MiB)");
}

// Arguments that do not come from the command line.
struct parsed_arguments {
  sql_options options;
  program::command_tree tree{program_name, ""};

  result<void> parse(const std::vector<std::string>& arguments) {
    add_sql_flags(tree.root(), options);
    const auto line = tree.parse(arguments);
    if (line.what == program::parsed_line::outcome::chosen) return {};
    return error{ec::invalid_argument, line.text};
  }
};

} // namespace

result<void> check_query_flag(const std::string& flag) { return parsed_arguments{}.parse({flag}); }

client::result<query_outline> outline_query(const std::vector<std::string>& arguments) {
  parsed_arguments given;
  PESSOA_CHECK(given.parse(arguments));
  const auto& o = given.options;
  PESSOA_TRY(const auto parsed, sql::parse_statement(o.statement.value_or(""), o.zone));
  if (!parsed.target)
    return sql::query_failure{ec::invalid_argument, "it writes no topic", "begin it with INSERT INTO"}.why;
  if (auto why = find_contradiction(o, given.tree.root(), true))
    return error{ec::invalid_argument, std::move(*why)};
  PESSOA_TRY(auto rights, find_rights(parsed, o));
  return query_outline{application_of(o.continuous, *parsed.target), *parsed.target, sql::topics_of(parsed),
                       std::move(rights)};
}

int run_query(const std::vector<std::string>& arguments, const query_host& host, program::console& term) {
  parsed_arguments given;
  given.parse(arguments).value();
  auto& continuous = given.options.continuous;
  continuous.worker.connection = host.connection;
  continuous.worker.client_settings = host.client_settings;
  continuous.worker.report = host.report;
  continuous.is_trial = host.is_trial;
  return run_statement(term, given.options, given.tree.root());
}

void add_sql(program::command root, program::invocation& inv) {
  auto o = std::make_shared<sql_options>();
  add_sql_flags(root, *o);
  program::add_log_format(root, inv.term);
  root.footer(
      "The dialect is a subset of PostgreSQL's, and JSON members are columns. A compacted topic is a table "
      "of its\n"
      "latest values. A SELECT ends; an INSERT runs until Ctrl-C, exactly once.\n"
      "Over tables, or with a nested form such as WITH, it is a view, whose steps are 25ms apart.\n"
      "Examples:\n"
      "  pessoa sql \"SELECT shop, sum(amount) FROM orders WHERE amount > 100 GROUP BY shop ORDER BY 2 "
      "DESC\"\n"
      "  pessoa sql --grace 10s \"INSERT INTO revenue SELECT shop, window_start, sum(amount) AS total\n"
      "                          FROM orders GROUP BY shop, tumble(at, '1 minute')\"");
  inv.run = [&term = inv.term, o, root] { return run_statement(term, *o, root); };
}

} // namespace pessoa::cli

// pessoa queue work NAME -- PROGRAM, or --url URL: runs a program once for each job, or posts the job.
#include "schema/base/joined.hpp"
#include "schema/seams/process_posix.hpp"
#include "schema/topic_config.hpp"
#include "services/jobs/url_runner.hpp"
#include "services/program/log_flag.hpp"
#include "services/program/values.hpp"
#include "services/schemas/record_schemas.hpp"
#include "tools/cli/queue/empty_watch.hpp"
#include "tools/cli/queue/job_runner.hpp"
#include "tools/cli/queue/lost_jobs.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/records/periodic_request.hpp"

namespace pessoa::cli {

namespace {

struct queue_work_options {
  program::connection_options connection;
  std::string name;
  std::vector<std::string> topics, program;
  std::optional<std::string> url;
  job_limits limits;
  schemas::schema_flags schemas;
  bool until_empty = false, keeps_stderr = false;

  [[nodiscard]] bool is_to_end() const { return until_empty || limits.count; }
};

constexpr const char* queue_work_help =
    "The program runs without a shell, and reads the record's value from stdin. Status 0 accepts the job, "
    "and 65\n"
    "rejects it, so that it is dead at once. After any other status it is delivered again, up to the queue's "
    "limit.\n"
    "Variables: PESSOA_JOB_QUEUE, _TOPIC, _PARTITION, _OFFSET, _TIMESTAMP, _DELIVERIES, _KEY and _HEADERS. "
    "The file\n"
    "$PESSOA_JOB_FILE has them as JSON, also a key or headers that do not fit into a variable.\n"
    "Ctrl-C lets the running jobs finish, and a second one kills them.\n"
    "Example: pessoa queue work mail --from jobs -j 8 -- ./send";

result<std::chrono::milliseconds> parse_job_timeout(const std::string& text) {
  PESSOA_TRY(const auto timeout, program::parse_duration(text));
  if (timeout.count() > 0) return timeout;
  return error{ec::invalid_argument, pessoa::quoted(text) + " leaves a job no time"};
}

int report_lost_jobs(program::console& term, const empty_watch& watch,
                     const client::queue_description& before, bool is_empty) {
  const auto after = watch.describe_own_topics();
  if (!after) return fail_for_queue(term, after.error());
  const auto lost = count_lost_jobs(before, *after);
  if (lost == 0) return program::exit_ok;
  return term.refuse(
      program::exit_failed,
      joined("queue ", after->name, " has lost up to ", number_of(lost, "job"),
             ", which retention or a deletion has removed before they were finished"),
      joined("send them again, and raise the topic's retention",
             is_empty ? "; all other jobs are done, and the next run does not report these" : ""));
}

// `before`: with -e or -n, the queue as it was before the worker began.
int run_jobs(program::console& term, const queue_work_options& o, const client::cluster& cluster,
             client::queue_worker& worker, auto& runner, const client::queue_description& before) {
  using enum stop_cause::kind;
  constexpr std::chrono::milliseconds empty_check_interval{100}, idle_check_interval{2000};
  term.say(joined("working on queue ", o.name, ": ", program::join(worker.topics(), ", ")));
  empty_watch watch{term, cluster, o.name, worker.topics()};
  std::optional<periodic_request> checks;
  if (o.until_empty)
    checks.emplace(cluster, empty_check_interval, [&](const client::cluster&) {
      if (!runner.is_idle()) return;
      if (const auto is_empty = watch.is_empty(); !is_empty)
        runner.stop({failed, is_empty.error()});
      else if (*is_empty)
        runner.stop({empty});
    });
  else
    checks.emplace(cluster, idle_check_interval, [&](const client::cluster&) {
      if (runner.is_idle()) watch.tell_of_unread_records();
    });
  const stop_cause cause = runner.run();
  // After a timeout the cluster has had its time already.
  const auto closed =
      cause.failure.code == ec::timed_out ? worker.close(std::chrono::seconds{1}) : worker.close();
  const auto counts = worker.counts();
  term.say(joined(counts.accepted, " accepted, ", counts.released, " released, ", counts.rejected,
                  " rejected", counts.lost > 0 ? joined(", ", counts.lost, " lost") : ""));
  if (cause.is == empty) watch.tell_of_scheduled_jobs();
  if (cause.is == failed && cause.failure.code == ec::invalid_config)
    return program::fail_at_runtime(term, cause.failure);
  if (cause.is == failed) return fail_for_queue(term, cause.failure);
  if (!closed) return program::fail(term, closed.error());
  if (cause.is == interrupted && o.until_empty)
    return term.refuse(program::exit_failed, "stopped before queue " + o.name + " was empty",
                       "run the command again");
  // Others have long since taken the jobs that a worker without an end lost earlier.
  if (const auto lost = counts.lost - (cause.is == counted ? 0 : runner.lost_before_stop()); lost > 0)
    return term.refuse(program::exit_failed,
                       "the cluster has not confirmed " + number_of(static_cast<int64_t>(lost), "lost job"),
                       "run a worker again, which gets the jobs that are not finished");
  return o.is_to_end() ? report_lost_jobs(term, watch, before, cause.is == empty) : program::exit_ok;
}

jobs::job_poster make_plain_poster(const std::string& url) {
  const auto transport = std::make_shared<http_transport>(http_options{
      "pessoa/" PESSOA_VERSION, "", "ca_file in a file for 'pessoa run'", 32 << 20, jobs::usual_job_timeout});
  return [url, transport](http_request request) -> jobs::post_result {
    request.url = url;
    auto answer = transport->send(request);
    if (!answer) {
      const auto remedy = transport->remedy_for(answer.error());
      return {std::nullopt, transport->has_sent(),
              answer.error().message + (remedy.empty() ? "" : "; " + remedy)};
    }
    auto text = answer->succeeded() ? "" : answer->summary({});
    return {std::move(*answer), true, std::move(text)};
  };
}

std::optional<std::string> find_contradiction(const queue_work_options& o) {
  if (o.url.has_value() == !o.program.empty()) return "give either a PROGRAM after --, or --url";
  if (!o.url) return o.schemas.find_contradiction();
  if (o.keeps_stderr)
    return "--keep-stderr needs a PROGRAM; a dead letter has the beginning of the server's answer";
  if (o.limits.parallel > jobs::concurrency_max)
    return joined("--url takes at most ", jobs::concurrency_max, " jobs at a time");
  if (const auto url = parse_http_url(*o.url); !url) return "--url " + url.error().message;
  return o.schemas.find_contradiction();
}

int work_on_queue(program::console& term, const queue_work_options& o) {
  if (const auto why = find_contradiction(o)) return term.usage(*why, "pessoa queue work");
  std::unique_ptr<job_processes> processes;
  if (!o.url) {
    const auto path = find_job_program(o.program.front(), term.env());
    if (!path)
      return term.refuse(program::status_of(path.error().code), path.error().message,
                         "name an executable file after --; for a line of shell code: -- sh -c 'CODE'");
    // Before the connection, which has a thread.
    auto created = job_processes::create(*path, o.program, static_cast<size_t>(o.limits.parallel));
    if (!created) return term.fail(created.error());
    processes = std::move(*created);
  }
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto schemas = schemas::open_record_schemas(o.schemas, *cluster, term);
  if (!schemas) return program::fail(term, schemas.error());
  auto before = o.is_to_end() ? client::queue_admin{*cluster}.describe(o.name) : client::queue_description{};
  if (!before && before.error().code == ec::not_found) before = client::queue_description{};
  if (!before) return fail_for_queue(term, before.error());
  auto worker = client::queue_worker::create(*cluster, o.name, o.topics);
  if (!worker) {
    auto why = worker.error();
    if (why.code == ec::not_found && o.topics.empty()) why.hint = "name the topics of its jobs with --from";
    return fail_for_queue(term, why);
  }
  if (o.url) {
    raise_descriptor_limit();
    const jobs::url_endpoint to{o.name, std::bind_front(make_plain_poster, *o.url),
                                program::repeated_rows_flag};
    jobs::url_runner runner{term, *cluster, *worker, to, o.limits, schemas->decoding};
    return run_jobs(term, o, *cluster, *worker, runner, *before);
  }
  const auto relay = o.keeps_stderr ? error_relay::create() : std::unique_ptr<error_relay>{};
  if (!relay) return term.fail(relay.error());
  job_runner runner{
      term,     *worker,           *processes,  {o.name, term.env(), o.program}, o.program.front(),
      o.limits, schemas->decoding, relay->get()};
  return run_jobs(term, o, *cluster, *worker, runner, *before);
}

} // namespace

void add_queue_work(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand(
      "work", "Run a program once for each job, or post it to a URL; creates a missing queue");
  auto o = std::make_shared<queue_work_options>();
  app.footer(queue_work_help);
  add_queue_name(app, o->name);
  app.add_words("PROGRAM", o->program, "The program and its arguments, after --");
  app.add_text("--url", o->url,
               "Post each job there instead: 2xx accepts it, 422 rejects it, and others release it");
  add_queue_topics(app, o->topics, "TOPIC[,TOPIC]... of the jobs (those that the queue has)");
  app.add_parsed(
      "-j,--jobs", o->limits.parallel,
      [](const std::string& text) { return program::parse_integer(text, 1, 10'000, "a number of jobs"); },
      "Run up to this many jobs at a time (1; with --url 16)");
  app.add_parsed("--timeout", o->limits.timeout, parse_job_timeout,
                 "End and release a job that runs longer (no limit; with --url 10m)");
  app.add_flag("--keep-stderr", o->keeps_stderr,
               "Store the end of a dead job's error output in its dead letter");
  app.add_flag("-e,--until-empty", o->until_empty, "Stop once no record is unfinished or unread");
  app.add_parsed(
      "-n,--count", o->limits.count,
      [](const std::string& text) { return program::parse_integer(text, 1, INT64_MAX, "a number of jobs"); },
      "Stop after the program has run this often");
  app.add_parsed(program::repeated_rows_flag, o->limits.repeated_rows, program::parse_repeat_policy,
                 "For rows that a snapshot sends again: stop (default), skip or keep");
  schemas::add_decode_option(app, o->schemas.decode);
  schemas::add_registry_options(app, o->schemas.registry);
  program::add_log_format(app, inv.term);
  program::add_connection(app, o->connection);
  app.callback([&inv, o, app] {
    if (o->url && !app.given("--jobs")) o->limits.parallel = jobs::usual_concurrency;
    inv.run = [&term = inv.term, o] { return work_on_queue(term, *o); };
  });
}

} // namespace pessoa::cli

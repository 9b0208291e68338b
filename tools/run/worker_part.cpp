#include "tools/run/worker_part.hpp"

#include "schema/base/prometheus_text.hpp"
#include "schema/internal_topics.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/http/http_client.hpp"
#include "services/jobs/url_runner.hpp"
#include "services/schemas/record_schemas.hpp"

namespace pessoa::run {

namespace {

// The settings of the requests, and one connection.
class endpoint {
public:
  explicit endpoint(connect::settings& given) : client_(given), login_(given), url_(given) {}

  jobs::post_result post(http_request request) {
    if (const auto addressed = address(request); !addressed)
      return {std::nullopt, false, with_hint(addressed.error())};
    auto answer = client_.send(request);
    if (!answer) return {std::nullopt, client_.has_sent(), with_hint(answer.error())};
    auto text = answer->succeeded() ? "" : client_.describe(*answer);
    return {std::move(*answer), true, std::move(text)};
  }

  client::result<void> check_secrets() {
    http_request unused;
    return address(unused);
  }

  bool check(program::console& term) {
    connect::check_report report;
    connect::check_endpoint(client_, url_, login_, report);
    for (const auto& problem : report.problems)
      term.line("  problem: " + with_hint(problem));
    for (const auto& note : report.notes)
      term.line("  note: " + note);
    return report.problems.empty();
  }

private:
  static std::string with_hint(const client::error& why) {
    return why.message + (why.hint.empty() ? "" : "; " + why.hint);
  }

  client::result<void> address(http_request& request) {
    PESSOA_TRY(request.url, url_.reveal(client_));
    return login_.add_to(request, client_);
  }

  connect::http_client client_;
  connect::http_login login_;
  connect::http_address url_;
};

struct worker_settings {
  connect::settings given; // checked
  std::string queue;
  std::vector<std::string> topics;
  jobs::job_limits limits = {};
  schemas::schema_flags schemas = {};

  [[nodiscard]] std::shared_ptr<endpoint> make_endpoint() const {
    auto copy = given;
    return std::make_shared<endpoint>(copy);
  }
};

std::string describe_counts(const std::string& name, const client::job_counts& counts, bool takes_jobs) {
  std::string out;
  const auto add = [&](std::string_view suffix, uint64_t value, std::string_view help) {
    const auto metric = joined("pessoa_worker_", suffix);
    append_metric_header(out, metric, help, conventional_metric_type(metric));
    append_metric_sample(out, metric, format_metric_label("worker", name), std::to_string(value));
  };
  add("accepted_jobs_total", counts.accepted, "Jobs that the endpoint has done.");
  add("released_jobs_total", counts.released, "Deliveries that have failed.");
  add("rejected_jobs_total", counts.rejected, "Jobs that were dead at once.");
  add("endpoint_up", takes_jobs ? 1 : 0, "0 while the endpoint cannot be reached, or answers 429 or 503.");
  return out;
}

client::result<void> work(const worker_settings& of, const surroundings& around, program::console& term,
                          const program::metrics_output& report) {
  PESSOA_CHECK(of.make_endpoint()->check_secrets());
  PESSOA_TRY(const auto cluster, connect::connect_as_configured(around.config, around.connection, term));
  PESSOA_TRY(const auto decoding, schemas::open_decoding(of.schemas, cluster, term));
  PESSOA_TRY(auto worker, client::queue_worker::create(cluster, of.queue, of.topics));
  const auto make_poster = [&of] {
    return jobs::job_poster{std::bind_front(&endpoint::post, of.make_endpoint())};
  };
  const auto note_state = [&](const std::string& trouble) {
    const auto troubles = worker.troubles();
    report(describe_counts(of.given.name(), worker.counts(), trouble.empty()),
           troubles.empty() ? trouble : troubles.back());
  };
  jobs::url_runner runner{term,      cluster, worker, {of.queue, make_poster, "repeated_rows", note_state},
                          of.limits, decoding};
  term.say("working on queue " + of.queue);
  const auto cause = runner.run();
  const auto closed = worker.close();
  const auto counts = worker.counts();
  term.say(
      joined(counts.accepted, " accepted, ", counts.released, " released, ", counts.rejected, " rejected"));
  return cause.is == jobs::stop_cause::kind::failed ? cause.failure : closed;
}

} // namespace

client::result<part> read_worker(connect::settings& given,
                                 const std::shared_ptr<const surroundings>& around) {
  worker_settings of{given, given.has("queue") ? given.text("queue") : given.name(), given.texts("topics")};
  for (const auto& topic : of.topics)
    if (const auto valid = check_topic_name(topic); !valid)
      given.refuse("topics", "has a wrong name: " + valid.error().message);
  if (of.queue.contains('*')) given.refuse("queue", "cannot have a *");
  of.limits.parallel = given.number("concurrency", jobs::usual_concurrency, 1, jobs::concurrency_max);
  of.limits.timeout = given.duration("timeout", jobs::usual_job_timeout);
  if (of.limits.timeout->count() <= 0) given.refuse("timeout", "leaves a job no time");
  of.limits.repeated_rows =
      program::parse_repeat_policy(given.choice("repeated_rows", {"stop", "skip", "keep"})).value();
  const bool decodes = given.flag("decode");
  of.schemas.decode = {decodes, decodes};
  const endpoint checked{given};
  PESSOA_CHECK(given.verdict());
  part out{"worker." + given.name(), of.topics, {default_letter_topic(of.queue)}};
  out.may_overlap = true;
  out.run = [of, around](program::console& term, const program::metrics_output& report) -> int {
    const auto ended = work(of, *around, term, report);
    return ended ? program::exit_ok : program::fail_at_runtime(term, ended.error());
  };
  out.check = [of](program::console& term, const client::cluster& /*cluster*/, bool /*has_inputs*/) {
    return of.make_endpoint()->check(term);
  };
  out.rights.add_own(resource_kind::group, of.queue);
  out.rights.add_output(out.outputs.front());
  for (const auto& topic : of.topics)
    out.rights.add_input(topic);
  if (decodes) out.rights.add_input(std::string{schemas_topic});
  return out;
}

} // namespace pessoa::run

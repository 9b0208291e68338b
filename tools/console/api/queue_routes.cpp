// queues, queues/Q, queues/Q/dead, queues/Q/retry and queues/Q/discard.
#include "services/reports/dead_job_json.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/console/api/preview.hpp"

namespace pessoa::console {

namespace {

constexpr int32_t retry_seconds_default = 10, retry_seconds_max = 30;
// Expired letters are listed only once, so a retry ends when it has this many, instead of cutting their list.
constexpr size_t expired_letters_wanted = 1'000;
constexpr size_t previewed_jobs_max = 10'000;

client::queue_admin queue_admin_of(const call& c) { return client::queue_admin{c.caller->cluster}; }

reply list_queue_names(const call& c) {
  PESSOA_TRY(const auto names, queue_admin_of(c).list());
  auto list = program::json::array();
  for (const auto& name : names)
    list.push_back({{"name", name}});
  return json_response({{"queues", std::move(list)}});
}

reply describe_queue(const call& c) {
  PESSOA_TRY(const auto report, reports::measure_queue(c.caller->cluster, c.name()));
  return json_response(reports::queue_as_json(report));
}

reply delete_queue(const call& c) {
  // Only after this does invalid_argument mean that workers are in the way.
  PESSOA_CHECK(queue_admin_of(c).describe(c.name()));
  const auto removed = queue_admin_of(c).remove(c.name());
  if (removed) return json_response({{"deleted", c.name()}});
  if (removed.error().code != ec::invalid_argument) return removed.error();
  return error_response(409, ec::invalid_argument, removed.error().message,
                        "stop the workers of the queue first");
}

reply list_dead_jobs(const call& c) {
  constexpr int64_t limit_default = 100, limit_max = 1'000;
  PESSOA_TRY(const auto first, integer_parameter(c.http, "from", 0, INT64_MAX));
  PESSOA_TRY(const auto limit, integer_parameter(c.http, "limit", 1, limit_max));
  PESSOA_TRY(const auto page, client::list_dead_jobs(c.caller->cluster, c.name(), first.value_or(0),
                                                     static_cast<size_t>(limit.value_or(limit_default))));
  return json_response(reports::dead_jobs_as_json(page));
}

// The oldest dead jobs, up to the letter that the plan names. Those that die later have later letters.
struct dead_selection {
  client::dead_job_page page;
  std::vector<int64_t> letters;
  program::json facts;
};

client::result<dead_selection> select_dead_jobs(const call& c, const confirmation& confirmed, bool discards) {
  dead_selection out;
  PESSOA_TRY(out.page, client::list_dead_jobs(c.caller->cluster, c.name(), 0, previewed_jobs_max));
  for (const auto& job : out.page.jobs)
    if (confirmed.offsets.empty() || job.letter < confirmed.offsets.front())
      out.letters.push_back(job.letter);
  PESSOA_TRY(const auto topic, c.caller->cluster.topic(out.page.letter_topic));
  out.facts = program::json::array({c.name(), discards, topic.id, out.letters});
  return out;
}

program::json preview_as_json(const dead_selection& chosen, bool discards) {
  const client::retry_report nothing{chosen.page.letter_topic};
  auto out = discards ? reports::discard_as_json(nothing) : reports::retry_as_json(nothing);
  out["left"] = chosen.letters.size();
  out["more"] = chosen.page.next.has_value();
  out["plan"] = make_plan(chosen.facts, {chosen.letters.empty() ? 0 : chosen.letters.back() + 1});
  return out;
}

reply submit_dead_letters(const call& c, bool discards) {
  std::optional<int32_t> seconds;
  std::vector<int64_t> letters;
  confirmation confirmed;
  if (!c.http.body.empty()) {
    PESSOA_TRY(const auto body, json_body::parse(c.http, {"timeoutSeconds", "letters", "dryRun", "plan"}));
    PESSOA_TRY(letters, body.offsets("letters"));
    PESSOA_TRY(seconds, body.integer("timeoutSeconds", 1, retry_seconds_max));
    PESSOA_TRY(confirmed, confirmation::parse(body));
  }
  if (confirmed.is_dry_run || confirmed.has_plan()) {
    if (!letters.empty())
      return {ec::invalid_argument, "dryRun and plan are for all letters: leave out letters"};
    PESSOA_TRY(const auto chosen, select_dead_jobs(c, confirmed, discards));
    if (confirmed.is_outdated(chosen.facts))
      return outdated_preview("some of the dead jobs have been retried, discarded or deleted");
    if (confirmed.is_dry_run || chosen.letters.empty())
      return json_response(preview_as_json(chosen, discards));
    letters = chosen.letters;
  }
  client::retry_options options{std::chrono::seconds{seconds.value_or(retry_seconds_default)}};
  const auto deadline = std::chrono::steady_clock::now() + options.timeout;
  options.on_progress = [&c, deadline](const client::retry_report& so_far) {
    return !*c.http.cancelled && std::chrono::steady_clock::now() < deadline
           && so_far.expired.size() < expired_letters_wanted;
  };
  if (discards) {
    PESSOA_TRY(const auto report,
               letters.empty() ? queue_admin_of(c).discard(c.name(), options)
                               : client::discard_dead_jobs(c.caller->cluster, c.name(), letters, options));
    return json_response(reports::discard_as_json(report));
  }
  PESSOA_TRY(const auto report, letters.empty()
                                    ? queue_admin_of(c).retry(c.name(), options)
                                    : client::retry_dead_jobs(c.caller->cluster, c.name(), letters, options));
  return json_response(reports::retry_as_json(report));
}

} // namespace

void add_queue_routes(route_table& routes) {
  routes.push_back({"GET", "queues", list_queue_names});
  routes.push_back({"GET", "queues/{queue}", describe_queue});
  routes.push_back({"DELETE", "queues/{queue}", delete_queue});
  routes.push_back({"GET", "queues/{queue}/dead", list_dead_jobs, {"from", "limit"}});
  routes.push_back(
      {"POST", "queues/{queue}/retry", [](const call& c) { return submit_dead_letters(c, false); }});
  routes.push_back(
      {"POST", "queues/{queue}/discard", [](const call& c) { return submit_dead_letters(c, true); }});
}

} // namespace pessoa::console

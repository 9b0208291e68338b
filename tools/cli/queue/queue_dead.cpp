// pessoa queue dead NAME: the jobs that are dead now, and why.
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "services/program/values.hpp"
#include "services/reports/dead_job_json.hpp"
#include "tools/cli/queue/queue.hpp"

#include <memory>
#include <utility>

namespace pessoa::cli {

namespace {

struct queue_dead_options {
  program::connection_options connection;
  std::string name;
  int64_t first = 0, limit = INT64_MAX;
  bool as_json = false;
};

// Every line is indented, so that none can pass for the beginning of another job.
std::string labelled_lines(std::string_view label, const std::string& bytes) {
  constexpr size_t label_width = 10;
  auto margin = joined("  ", label);
  std::string out;
  for (const auto& line : split_at(printable_text(bytes), '\n')) {
    margin.resize(label_width, ' ');
    out += std::exchange(margin, {}) + line + "\n";
  }
  return out;
}

std::string dead_job_as_text(const client::dead_job& job) {
  auto out = joined("letter ", job.letter, ": ", client::to_string(job.at), " offset ", job.offset, ", died ",
                    program::format_time(timestamp{job.died_ms}), " at delivery ", job.deliveries, "\n");
  if (job.key_start) out += labelled_lines("key", *job.key_start);
  if (job.value_start) out += labelled_lines("value", *job.value_start);
  return out + labelled_lines("reason", job.reason);
}

int show_dead_jobs(program::console& term, const queue_dead_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto page = client::list_dead_jobs(*cluster, o.name, o.first, static_cast<size_t>(o.limit));
  if (!page) return fail_for_queue(term, page.error());
  if (o.as_json)
    term.data_line(program::print(reports::dead_jobs_as_json(*page)));
  else
    for (const auto& job : page->jobs)
      term.write(dead_job_as_text(job));
  term.flush();
  if (page->hidden_topics > 0)
    term.warn("the list leaves out the jobs of " + number_of(page->hidden_topics, "topic")
              + " that you may not describe");
  if (page->next)
    term.say(joined("there are more dead jobs; continue with --from-letter ", *page->next));
  else if (const auto rest = page->dead - std::ssize(page->jobs); o.first == 0 && rest > 0)
    term.warn("found no letter in " + page->letter_topic + " for " + number_of(rest, "dead record")
              + "; if the queue had another dead-letter topic, set that again");
  else if (page->jobs.empty() && !o.as_json)
    term.say("found no dead jobs");
  if (!page->jobs.empty() && !o.as_json)
    term.say("'pessoa queue retry NAME' delivers all dead jobs again, and with --letter NUMBER only one");
  return program::exit_ok;
}

} // namespace

void add_queue_dead(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand("dead", "The jobs that are dead now, oldest first, and why they died");
  auto o = std::make_shared<queue_dead_options>();
  app.footer("Retry one of them with: pessoa queue retry NAME --letter NUMBER");
  add_queue_name(app, o->name);
  app.add_parsed(
      "-n,--count", o->limit,
      [](const std::string& text) { return program::parse_integer(text, 1, INT64_MAX, "a number of jobs"); },
      "Show at most this many (all)");
  app.add_parsed(
      "--from-letter", o->first,
      [](const std::string& text) {
        return program::parse_integer(text, 0, INT64_MAX, "the number of a letter");
      },
      "Leave out the letters before this one");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return show_dead_jobs(term, *o); }; });
}

} // namespace pessoa::cli

// pessoa queue discard NAME: gives dead jobs up.
#include "pessoa/dead_jobs.hpp"
#include "schema/base/joined.hpp"
#include "services/program/interrupt.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/cli/queue/queue.hpp"

namespace pessoa::cli {

namespace {

struct queue_discard_options {
  program::connection_options connection;
  std::string name;
  std::set<int64_t> letters;
  bool all = false, as_json = false;
};

int discard_jobs(program::console& term, const queue_discard_options& o) {
  if (o.all != o.letters.empty())
    return term.usage("name the dead jobs with --letter, or give --all", "pessoa queue discard");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const program::interrupts signals;
  const client::retry_options options{
      .on_progress = [&signals](const client::retry_report& /*so_far*/) { return !signals.raised(); }};
  const client::queue_admin admin{*cluster};
  const auto before = admin.describe(o.name);
  if (!before) return fail_for_queue(term, before.error());
  const auto report =
      o.all ? admin.discard(o.name, options)
            : client::discard_dead_jobs(*cluster, o.name, {o.letters.begin(), o.letters.end()}, options);
  if (!report) return fail_for_queue(term, report.error());
  if (o.as_json) term.data_line(program::print(reports::discard_as_json(*report)));
  term.flush();
  term.say(joined("discarded ", number_of(report->discarded, "dead job"), "; the letters stay in ",
                  report->letter_topic));
  if (report->left > 0)
    return term.refuse(program::exit_failed, "stopped with " + number_of(report->left, "letter") + " left",
                       "run the command again");
  if (const auto repeated = std::ssize(o.letters) - report->discarded - report->foreign; repeated > 0)
    term.warn("skipped " + number_of(repeated, "letter") + " that had been retried or discarded before");
  if (const auto rest = before->counts().dead - report->discarded; o.all && rest > 0)
    return term.refuse(program::exit_failed,
                       joined("found no letter in ", report->letter_topic, " for ",
                              number_of(rest, "dead job"), ", so the queue still counts as many"),
                       "if the queue had another dead-letter topic, set that again, and discard once more");
  return program::exit_ok;
}

} // namespace

void add_queue_discard(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand("discard",
                                  "Give dead jobs up, so that they no longer count and no retry runs them");
  auto o = std::make_shared<queue_discard_options>();
  app.footer("Their letters stay in the dead-letter topic.");
  add_queue_name(app, o->name);
  add_queue_letters(app, o->letters, "NUMBER[,NUMBER]... of the letters, as 'pessoa queue dead' shows them");
  app.add_flag("--all", o->all, "All jobs that are dead now");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return discard_jobs(term, *o); }; });
}

} // namespace pessoa::cli

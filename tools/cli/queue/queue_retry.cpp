// pessoa queue retry NAME: delivers the records of its dead letters again.
#include "pessoa/dead_jobs.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/cli/queue/queue.hpp"

#include <set>

namespace pessoa::cli {

namespace {

struct queue_retry_options {
  program::connection_options connection;
  std::string name;
  std::chrono::milliseconds timeout = client::retry_options{}.timeout;
  std::set<int64_t> letters; // empty: all
  bool as_json = false;
};

void show_retry(program::console& term, const client::retry_report& report, bool as_json) {
  if (as_json) {
    term.data_line(program::print(reports::retry_as_json(report)));
  } else if (!report.expired.empty()) {
    program::table text{{">letter", "topic", ">partition", ">offset"}};
    for (const auto& each : report.expired)
      text.row({std::to_string(each.letter), each.at.topic, std::to_string(each.at.partition),
                std::to_string(each.offset)});
    term.write(text.text());
  }
  term.flush();
  term.say("put back " + number_of(report.retried, "dead letter") + " of " + report.letter_topic);
  if (report.deleted > 0)
    term.warn(joined("skipped ", number_of(report.deleted, "offset"), " of ", report.letter_topic,
                     ", deleted before they were read"));
  if (report.foreign > 0)
    term.say("skipped " + number_of(report.foreign, "letter")
             + " of a deleted topic, or of an earlier queue with this name");
}

int refuse_expired_letters(program::console& term, const client::retry_report& report) {
  const auto& first = report.expired.front();
  return term.refuse(
      program::exit_failed,
      "cannot put back " + number_of(std::ssize(report.expired), "letter")
          + ": retention or compaction has removed the records. A later retry does not list them again",
      joined("write a letter's copy of its record to the topic again, where all its readers see it: ",
             command_for("consume", report.letter_topic, "-p 0 -o",
                         joined(first.letter, ":", first.letter + 1), "-f json"),
             " | ", command_for("produce", first.at.topic, "-p", first.at.partition, "-f json")));
}

void warn_of_lost_letters(program::console& term, const std::string& letter_topic, int64_t count) {
  term.warn(
      "found no letter in " + letter_topic + " for " + number_of(count, "dead record")
      + "; records whose letters are gone stay dead, and only 'pessoa queue seek' delivers them again, "
        "with all later jobs. If the queue had another dead-letter topic, set that again instead, and retry");
}

int retry_queue(program::console& term, const queue_retry_options& o) {
  using clock = std::chrono::steady_clock;
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const program::interrupts signals;
  std::optional<client::retry_report> report;
  auto advanced_at = clock::now();
  bool told_of_wait = false;
  const auto on_progress = [&](const client::retry_report& so_far) {
    if (!report || report->left != so_far.left) advanced_at = clock::now();
    report = so_far;
    if (clock::now() - advanced_at >= std::chrono::seconds{1} && !std::exchange(told_of_wait, true))
      term.say("waiting for room: workers must finish records before the queue takes more");
    return !signals.raised();
  };
  const client::queue_admin admin{*cluster};
  const auto before = admin.describe(o.name);
  if (!before) return fail_for_queue(term, before.error());
  const client::retry_options options{o.timeout, on_progress};
  const auto outcome =
      o.letters.empty()
          ? admin.retry(o.name, options)
          : client::retry_dead_jobs(*cluster, o.name, {o.letters.begin(), o.letters.end()}, options);
  if (outcome) report = *outcome;
  int status = program::exit_ok;
  // Also after an error, because expired letters are listed only once.
  if (report) show_retry(term, *report, o.as_json);
  if (report && !report->expired.empty()) status = refuse_expired_letters(term, *report);
  if (const auto topic = before->config.find("errors.deadletterqueue.topic.name");
      !outcome && outcome.error().code == ec::unknown_topic && topic != before->config.end()
      && before->counts().dead > 0 && !cluster->topic(topic->second))
    warn_of_lost_letters(term, topic->second, before->counts().dead);
  if (!outcome) return fail_for_queue(term, outcome.error());
  const auto handled = outcome->retried + std::ssize(outcome->expired);
  if (const auto repeated = std::ssize(o.letters) - handled - outcome->foreign - outcome->left; repeated > 0)
    term.warn("skipped " + number_of(repeated, "letter")
              + " that had been discarded or retried before; a job that dies again gets a new letter, which "
                "'pessoa queue "
                "dead' shows");
  if (const auto rest = before->counts().dead - handled; o.letters.empty() && outcome->left == 0 && rest > 0)
    warn_of_lost_letters(term, outcome->letter_topic, rest);
  if (outcome->left == 0) return status;
  const auto left = number_of(outcome->left, "letter") + " left";
  if (signals.raised())
    return term.refuse(program::exit_failed, "interrupted with " + left, "run the command again");
  return term.refuse(program::exit_unhealthy, "the queue has no room for the " + left,
                     "start workers or raise share.partition.max.record.locks, and run the command again");
}

} // namespace

void add_queue_retry(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand("retry", "Deliver the records of a queue's dead letters again");
  auto o = std::make_shared<queue_retry_options>();
  app.footer(
      "Each letter is put back once, however often the command runs. Other readers of the topic see no "
      "copy.");
  add_queue_name(app, o->name);
  add_queue_letters(app, o->letters,
                    "NUMBER[,NUMBER]... of the letters, as 'pessoa queue dead' shows them (all)");
  app.add_parsed("--timeout", o->timeout, program::parse_duration,
                 "How long to wait for room in the queue (30s)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return retry_queue(term, *o); }; });
}

} // namespace pessoa::cli

// pessoa queue describe NAME: its lag, workers and settings. With -w as it changes.
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/queue_limit.hpp"
#include "services/reports/queue_report.hpp"
#include "services/reports/record_counts.hpp"
#include "tools/cli/group/group.hpp"
#include "tools/cli/queue/queue.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

namespace {

struct queue_describe_options {
  program::connection_options connection;
  std::string name;
  bool as_json = false, watch = false;
};

std::string queue_lag_text(const reports::queue_lag& lag) {
  return lag.records ? reports::count_as_text(*lag.records, lag.is_exact) : "?";
}

std::string queue_partitions_text(const reports::queue_report& report) {
  program::table text{{"topic", ">partition", ">start", ">end", ">lag", ">ready", ">delayed", ">held",
                       ">dying", ">dead", ">expired"}};
  bool has_bound = false;
  for (const auto& each : report.queue.partitions) {
    const auto& lag = report.lags.at(each.at);
    has_bound = has_bound || (lag.records > 0 && !lag.is_exact);
    std::vector<std::string> cells{
        each.at.topic, std::to_string(each.at.partition), each.start < 0 ? "-" : std::to_string(each.start),
        each.high_watermark < 0 ? "?" : std::to_string(each.high_watermark), queue_lag_text(lag)};
    const auto& n = each.counts;
    for (const auto count : {n.ready, n.delayed, n.held, n.dying, n.dead, n.expired})
      cells.push_back(std::to_string(count));
    text.row(std::move(cells));
  }
  return text.text() + (has_bound ? reports::upper_bound_note : "");
}

std::string queue_as_text(const reports::queue_report& report) {
  const auto& queue = report.queue;
  const auto n = queue.counts();
  auto out = fmt::format(
      "name     {}\ntopics   {}\nworkers  {}\nlag      {}\nready    {}\ndelayed  {}\n"
      "held     {}\ndying    {}\ndead     {}\nexpired  {}\n",
      printable(queue.name), queue.partitions.empty() ? "-" : program::join(queue.topics(), ", "),
      queue.workers, queue_lag_text(report.lag()), n.ready, n.delayed, n.held, n.dying, n.dead, n.expired);
  if (const auto due = queue.next_due_ms())
    out += fmt::format("scheduled {}, the next for {}\n", n.scheduled, program::format_time(timestamp{*due}));
  if (!queue.letters_chosen_by.empty())
    out += fmt::format("letters  with the rights of {}\n", printable(queue.letters_chosen_by));
  program::table settings{{"setting", "value"}};
  for (const auto& [key, value] : queue.config)
    settings.row({key, value.empty() ? "-" : value});
  out += "\n" + settings.text();
  return queue.partitions.empty() ? out : out + "\n" + queue_partitions_text(report);
}

int describe_queue(program::console& term, const queue_describe_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto shown = show_changes(
      term, o.watch, o.as_json, [&](const reports::warning_sink& warn) -> client::result<std::string> {
        PESSOA_TRY(const auto report, reports::measure_queue(*cluster, o.name));
        if (report.queue.hidden_topics > 0)
          warn("the numbers leave out " + number_of(report.queue.hidden_topics, "topic")
               + " that you may not describe");
        if (const auto limit = reports::find_reached_limit(report.queue))
          warn("the queue " + limit->problem + "; " + limit->remedy);
        if (!report.queue.letter_refusal.empty())
          warn(joined("dead jobs stay dying, because ", report.queue.letter_refusal, "; ",
                      report.queue.letter_remedy));
        for (const auto& partition : report.queue.partitions)
          if (!partition.lag())
            warn(client::to_string(partition.at)
                 + (partition.high_watermark < 0  ? ": its leader does not answer"
                    : !partition.has_counted_jobs ? ": its index has not counted the scheduled jobs"
                                                  : ": no worker has begun there")
                 + ", so its lag is unknown");
        return o.as_json ? program::print(reports::queue_as_json(report)) + "\n" : queue_as_text(report);
      });
  return shown ? program::exit_ok : fail_for_queue(term, shown.error());
}

} // namespace

void add_queue_describe(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand("describe", "One queue: its lag, workers, dead records and settings");
  auto o = std::make_shared<queue_describe_options>();
  add_queue_name(app, o->name);
  app.add_flag("-w,--watch", o->watch, "Keep running, and print every change");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return describe_queue(term, *o); }; });
}

} // namespace pessoa::cli

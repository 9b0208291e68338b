// pessoa queue seek NAME --to PLACE: lets a queue without workers go on somewhere else.
#include "tools/cli/group/group.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/records/consume.hpp"

#include <algorithm>
#include <map>

namespace pessoa::cli {

namespace {

struct queue_seek_options {
  program::connection_options connection;
  std::string name;
  std::optional<formats::place> to, shift;
  reports::seek_target target; // without its place
  bool as_json = false, dry_run = false, keeps_scheduled = false, drops_scheduled = false;
};

// A queue's old offset is that of its first unfinished record. Scheduled jobs do not count.
client::result<reports::seek_plan> plan_queue_seek(program::console& term, const client::cluster& cluster,
                                                   const client::queue_description& queue,
                                                   reports::seek_target target) {
  if (target.topics.empty()) target.topics = queue.topics();
  const auto warn = [&term](const std::string& text) { term.warn(text); };
  client::group_description as_group;
  for (const auto& each : queue.partitions) {
    if (each.start < 0) continue;
    auto& position = as_group.offsets.emplace_back();
    position.at = each.at;
    position.committed = each.counts.unfinished() > 0 ? each.start : each.end;
  }
  return reports::plan_seek(cluster, as_group, target, warn, [] { return false; });
}

void tell_of_dead_jobs(program::console& term, const client::queue_admin& admin,
                       const client::queue_description& before) {
  if (before.counts().dead == 0) return;
  const auto after = admin.describe(before.name);
  if (!after) return;
  if (const auto revived = before.counts().dead - after->counts().dead; revived > 0)
    term.say("the seek has put back " + number_of(revived, "dead job"));
  if (std::ranges::any_of(after->partitions,
                          [](const auto& each) { return each.end == 0 && each.counts.dead > 0; }))
    term.warn("some jobs are delivered again, but still count as dead, because the dead-letter topic lacks "
              "their letters");
}

// A seek that does not go back passes all jobs that wait below its offset. Empty: there are none.
std::string describe_passed_jobs(const client::queue_description& queue,
                                 const std::map<client::topic_partition, int64_t>& offsets) {
  int64_t passed = 0;
  bool may_be_more = false;
  for (const auto& each : queue.partitions) {
    const auto sought = offsets.find(each.at);
    if (sought == offsets.end()) continue;
    if (sought->second < each.end) {
      may_be_more = may_be_more
                    || (sought->second > each.start
                        && (!each.has_counted_jobs || each.counts.scheduled > each.scheduled_unread));
      continue;
    }
    const bool passes_all = sought->second >= each.high_watermark;
    passed += each.counts.scheduled - (passes_all ? 0 : each.scheduled_unread);
    may_be_more = may_be_more || !each.has_counted_jobs
                  || (!passes_all && sought->second > each.next && each.scheduled_unread > 0);
  }
  if (passed == 0) return may_be_more ? "any scheduled jobs before the new offset" : "";
  return number_of(passed, "scheduled job") + (may_be_more ? ", and perhaps more that are not counted" : "");
}

// After a seek to a time, the queue is as it was then. The node takes its own clock for any later time.
int64_t keeping_time_of(const formats::place& to) {
  return to.of == formats::place::kind::time ? to.number : INT64_MAX;
}

int seek_queue(program::console& term, const queue_seek_options& o) {
  if (o.keeps_scheduled && o.drops_scheduled)
    return term.refuse(program::exit_usage, "--keep-scheduled contradicts --drop-scheduled",
                       "leave out one of them");
  if (o.to.has_value() == o.shift.has_value())
    return term.usage(o.to ? "--to cannot be used with --shift-by" : "--to is required, or --shift-by",
                      "pessoa queue seek");
  auto target = o.target;
  target.to = o.to.value_or(o.shift.value_or(formats::place{}));
  target.is_shift = o.shift.has_value();
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const client::queue_admin admin{*cluster};
  const auto queue = admin.describe(o.name);
  if (!queue) return fail_for_queue(term, queue.error());
  if (queue->workers > 0)
    return term.refuse(program::exit_failed,
                       "queue " + o.name + " has " + number_of(queue->workers, "worker"),
                       "stop its workers first");
  if (queue->hidden_topics > 0 && o.target.topics.empty())
    return term.refuse(program::exit_denied, "queue " + o.name + " has topics that you may not describe",
                       "name the others with --topic");
  const auto plan = plan_queue_seek(term, *cluster, *queue, target);
  if (!plan) return program::fail(term, plan.error());
  if (plan->empty() && o.shift)
    return term.refuse(program::exit_failed, "queue " + o.name + " has no offsets there",
                       "give it some with --to");
  if (plan->empty())
    return term.refuse(program::exit_failed, "queue " + o.name + " has no topics", "name one with --topic");
  const auto offsets = new_offsets(*plan);
  const auto dropped = o.drops_scheduled ? describe_passed_jobs(*queue, offsets) : "";
  if (!o.dry_run) {
    program::announce(term, *cluster);
    const auto done = o.drops_scheduled
                          ? admin.seek(o.name, offsets, client::scheduled_jobs::drop)
                          : admin.seek_keeping_jobs(o.name, offsets, keeping_time_of(target.to));
    if (!done) return fail_for_queue(term, done.error());
    tell_of_dead_jobs(term, admin, *queue);
  }
  if (!dropped.empty()) term.warn((o.dry_run ? "the seek would drop " : "the seek drops ") + dropped);
  show_seek_plan(term, *plan, o.as_json);
  return program::exit_ok;
}

} // namespace

void add_queue_seek(program::command queue, program::invocation& inv) {
  auto app = queue.add_subcommand("seek", "Reset the offsets of a queue without workers");
  auto o = std::make_shared<queue_seek_options>();
  app.footer(
      "Records before the new offset count as finished, and all from it on are delivered, also dead ones.\n"
      + std::string{formats::offset_help} + "Example: pessoa queue seek mail --to @-1h --dry-run");
  add_queue_name(app, o->name);
  app.add_parsed("--to", o->to, reports::parse_place_now, "The new offset, for every selected partition");
  app.add_parsed("--shift-by", o->shift, reports::parse_shift,
                 "Instead of --to: move by N or -N records from the first unfinished one");
  app.add_texts("--topic", o->target.topics, "Only this topic; may be repeated (all of the queue)");
  add_partitions(app, o->target.partitions);
  app.add_flag(
      "--keep-scheduled", o->keeps_scheduled,
      "Jobs before the offset still run if they are due after now, or after the time in --to (the default)");
  app.add_flag("--drop-scheduled", o->drops_scheduled, "Scheduled jobs before the offset never run");
  app.add_flag("--dry-run", o->dry_run, "Only show what would change");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return seek_queue(term, *o); }; });
}

} // namespace pessoa::cli

// pessoa queue seek NAME --to PLACE: lets a queue without workers go on somewhere else.
#include "tools/cli/group/group.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/records/consume.hpp"

namespace pessoa::cli {

namespace {

struct queue_seek_options {
  connection_options connection;
  std::string name;
  seek_target target;
  bool as_json = false, dry_run = false;
};

// A queue's old offset is that of its first unfinished record.
client::result<seek_plan> plan_queue_seek(console& term, const client::cluster& cluster,
                                          const client::queue_description& queue, seek_target target) {
  if (target.topics.empty()) target.topics = queue.topics();
  const auto warn = [&term](const std::string& text) { term.warn(text); };
  PESSOA_TRY(auto plan, plan_seek(cluster, {}, target, warn, [] { return false; }));
  for (const auto& each : queue.partitions)
    if (const auto change = plan.find(each.at); change != plan.end() && each.start >= 0)
      change->second.before = each.start;
  return plan;
}

int seek_queue(console& term, const queue_seek_options& o) {
  auto cluster = connect(o.connection, term);
  if (!cluster) return fail(term, cluster.error());
  const client::queue_admin admin{*cluster};
  const auto queue = admin.describe(o.name);
  if (!queue) return fail_for_queue(term, queue.error());
  if (queue->workers > 0)
    return term.refuse(exit_failed, "queue " + o.name + " has " + number_of(queue->workers, "worker"),
                       "stop its workers first");
  if (queue->hidden_topics > 0 && o.target.topics.empty())
    return term.refuse(exit_denied, "queue " + o.name + " has topics that you may not describe",
                       "name the others with --topic");
  const auto plan = plan_queue_seek(term, *cluster, *queue, o.target);
  if (!plan) return fail(term, plan.error());
  if (plan->empty())
    return term.refuse(exit_failed, "queue " + o.name + " has no topics", "name one with --topic");
  if (!o.dry_run) {
    announce(term, *cluster);
    if (auto done = admin.seek(o.name, new_offsets(*plan)); !done) return fail_for_queue(term, done.error());
  }
  show_seek_plan(term, *plan, o.as_json);
  return exit_ok;
}

} // namespace

void add_queue_seek(command queue, invocation& inv) {
  auto app = queue.add_subcommand("seek", "Reset the offsets of a queue without workers");
  auto o = std::make_shared<queue_seek_options>();
  app.footer("Records before the new offset count as finished, and all from it on are delivered.\n"
             + std::string{offset_help} + "Example: pessoa queue seek mail --to @-1h --dry-run");
  add_queue_name(app, o->name);
  app.add_parsed("--to", o->target.to, parse_place_now, "The new offset, for every selected partition")
      .required();
  app.add_texts("--topic", o->target.topics, "Only this topic; may be repeated (all of the queue)");
  add_partitions(app, o->target.partitions);
  app.add_flag("--dry-run", o->dry_run, "Only show what would change");
  add_output(app, o->as_json);
  add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return seek_queue(term, *o); }; });
}

} // namespace pessoa::cli

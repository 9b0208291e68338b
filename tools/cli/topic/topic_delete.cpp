// pessoa topic delete NAME --yes
#include "tools/cli/topic/topic.hpp"

#include "schema/internal_topics.hpp"
#include "services/connect/command/topic_readers.hpp"
#include "services/reports/queue_report.hpp"
#include "tools/cli/command/confirmation.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct delete_options {
  program::connection_options connection;
  std::string name;
  bool yes = false;
};

int remove(program::console& term, const delete_options& o) {
  if (!o.yes && !term.input_is_terminal())
    return term.usage("deleting " + o.name + " deletes its records: confirm with --yes",
                      "pessoa topic delete");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  for (const auto& warning : pessoa::connect::describe_reading_sinks(*cluster, {o.name}))
    term.warn(warning);
  const auto question =
      "this deletes topic " + o.name + " and its records for ever. Type its name to confirm:";
  if (!o.yes && !confirmed_by_name(term, question, o.name)) {
    term.say("nothing was deleted");
    return program::exit_failed;
  }
  const auto queues = reports::describe_reachable_queues(*cluster);
  if (auto deleted = client::admin{*cluster}.delete_topic(o.name); !deleted)
    return program::fail(term, deleted.error());
  term.say("topic " + o.name + " is deleted");
  if (o.name == schemas_topic)
    term.warn("new schemas get the ids of the deleted ones, so earlier records cannot be decoded by them: "
              "restore the schemas from a backup, or delete those records");
  for (const auto& queue : queues)
    if (std::ranges::count(queue.topics(), o.name) > 0)
      term.warn("queue " + pessoa::quoted(queue.name)
                + " has lost this topic, and reads a new one only after a worker is started with --from "
                + o.name);
  return program::exit_ok;
}

} // namespace

void add_topic_delete(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("delete", "Delete a topic and its records");
  auto o = std::make_shared<delete_options>();
  add_topic_name(app, o->name);
  app.add_flag("--yes", o->yes, "Do not ask");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return remove(term, *o); }; });
}

} // namespace pessoa::cli

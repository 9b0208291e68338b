// pessoa topic move NAME -p N --to 4,2,3 | --cancel | --unpin
#include "services/program/values.hpp"
#include "tools/cli/node_argument.hpp"
#include "tools/cli/operations.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

struct topic_move_options {
  program::connection_options connection;
  std::string name;
  std::optional<int32_t> partition;
  std::vector<node_argument> target;
  bool cancel = false, unpin = false;
};

int move_one_partition(program::console& term, const topic_move_options& o) {
  if (int{!o.target.empty()} + int{o.cancel} + int{o.unpin} != 1)
    return term.usage("give one of --to, --cancel and --unpin", "pessoa topic move");
  const client::topic_partition at{o.name, *o.partition};
  const auto name = o.name + "[" + std::to_string(at.partition) + "]";
  if (o.cancel)
    return run_operation(
        term, o.connection, [&](const client::admin& admin) { return admin.cancel_move(at); },
        "the move of " + name + " is cancelled; replicas that have moved stay where they are");
  if (o.unpin)
    return run_operation(
        term, o.connection, [&](const client::admin& admin) { return admin.unpin(at); },
        name + " is unpinned, and balancing may move it");
  return with_nodes(term, o.connection, o.target, [&](const auto& cluster, const auto& ids) {
    return run_operation(
        term, cluster, [&](const client::admin& admin) { return admin.move_partition(at, ids); },
        name + " moves to " + program::join(ids, ",")
            + " and is pinned there: 'pessoa cluster moves -w' shows the progress");
  });
}

} // namespace

void add_topic_move(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("move", "Move a partition to the named nodes, and pin it there");
  auto o = std::make_shared<topic_move_options>();
  add_topic_name(app, o->name);
  add_partition_index(app, o->partition, "The partition").required();
  app.add_parsed("--to", o->target, parse_node_arguments,
                 "Its nodes by id or host name, such as 4,2,3; the first is the preferred leader");
  app.add_flag("--cancel", o->cancel, "Cancel its move");
  app.add_flag("--unpin", o->unpin, "Let balancing move it again");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return move_one_partition(term, *o); }; });
}

} // namespace pessoa::cli

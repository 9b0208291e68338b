// pessoa cluster actors [--node ID]
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/node_argument.hpp"

#include <pessoa/admin.hpp>

namespace pessoa::cli {

namespace {

struct actors_options {
  program::connection_options connection;
  std::optional<node_argument> node;
  bool as_json = false;
};

std::string actor_detail(const client::actor_info& actor) {
  if (actor.role == "member") return joined(actor.count, " in group ", pessoa::quoted(actor.group));
  if (actor.role == "dispatcher") return joined("of queue ", pessoa::quoted(actor.group));
  if (!actor.other_node) return {};
  return joined(actor.role == "peer" ? "stands for node " : "follows node ", *actor.other_node);
}

std::vector<std::string> actor_row(int32_t node, const client::actor_info& actor) {
  return {std::to_string(node), std::string(2 * static_cast<size_t>(actor.depth), ' ') + actor.role,
          actor.partition ? joined(actor.partition->topic, "/", actor.partition->partition) : "",
          actor.epoch ? std::to_string(*actor.epoch) : "", actor_detail(actor)};
}

client::result<std::vector<int32_t>> nodes_to_list(const client::cluster& cluster, const actors_options& o) {
  if (o.node) {
    PESSOA_TRY(const auto id, resolve_node(cluster, *o.node));
    return std::vector{id};
  }
  auto info = client::admin{cluster}.info();
  if (!info) return info.error();
  std::vector<int32_t> out;
  for (const auto& node : info->nodes)
    out.push_back(node.id);
  return out;
}

int print_actors(program::console& term, const actors_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const client::admin admin{*cluster};
  auto nodes = nodes_to_list(*cluster, o);
  if (!nodes) return program::fail(term, nodes.error());
  program::table rows{{">NODE", "ROLE", "PARTITION", ">EPOCH", "DETAIL"}};
  auto list = program::json::array();
  for (auto node : *nodes) {
    auto actors = admin.actors(node);
    if (!actors && o.node) return program::fail(term, actors.error());
    if (!actors) {
      term.say(joined("node ", node, " is left out: ", actors.error().message));
      continue;
    }
    for (const auto& actor : *actors)
      o.as_json ? list.push_back(reports::actor_as_json(node, actor)) : rows.row(actor_row(node, actor));
  }
  term.write(o.as_json ? program::print({{"actors", list}}) + "\n" : rows.text());
  return program::exit_ok;
}

} // namespace

void add_cluster_actors(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("actors", "The live supervision tree of each node");
  auto o = std::make_shared<actors_options>();
  app.add_parsed("--node", o->node, parse_node_argument, "Only this node");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return print_actors(term, *o); }; });
}

} // namespace pessoa::cli

// pessoa node can-stop|drain|undrain|remove
#include "schema/base/joined.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/node_argument.hpp"
#include "tools/cli/operations.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

struct node_options {
  program::connection_options connection;
  std::vector<node_argument> nodes, confirmed;
  node_argument node;
  std::optional<std::chrono::milliseconds> timeout, keep;
  bool as_json = false, wait = false, force = false, lower_replicas = false, cancel = false, yes = false;
};

std::string name_nodes(const std::vector<int32_t>& nodes) {
  return (nodes.size() == 1 ? "node " : "nodes ") + program::join(nodes, ", ");
}

int print_verdict(program::console& term, const client::decision& verdict, const std::vector<int32_t>& nodes,
                  const node_options& o) {
  const bool can = verdict.obstacles.empty();
  if (o.as_json) {
    term.data_line(
        program::print({{"canStop", can}, {"reasons", verdict.obstacles}, {"notes", verdict.notes}}));
  } else {
    term.line(name_nodes(nodes) + (can ? " can stop" : " cannot stop"));
    for (const auto& obstacle : verdict.obstacles)
      term.line("reason  " + obstacle);
    for (const auto& note : verdict.notes)
      term.line("note    " + note);
  }
  return can ? program::exit_ok : program::exit_unhealthy;
}

int await_verdict(program::console& term, const client::cluster& cluster, const std::vector<int32_t>& nodes,
                  const node_options& o) {
  const program::interrupts signals;
  const auto deadline = std::chrono::steady_clock::now() + o.timeout.value_or(std::chrono::seconds{60});
  for (;;) {
    auto verdict = client::admin{cluster}.can_stop(nodes);
    if (!verdict) return program::fail(term, verdict.error());
    if (verdict->obstacles.empty() || !o.wait || std::chrono::steady_clock::now() >= deadline
        || !signals.wait_for(std::chrono::milliseconds{250}))
      return print_verdict(term, *verdict, nodes, o);
  }
}

int run_can_stop(program::console& term, const node_options& o) {
  if (o.timeout && !o.wait) return term.usage("--timeout needs -e, which waits", "pessoa node can-stop");
  return with_nodes(term, o.connection, o.nodes, [&](const auto& cluster, const auto& ids) {
    return await_verdict(term, cluster, ids, o);
  });
}

// Scripts stop the node next, so the command waits until it has handed over what it can.
void await_hand_over(const client::admin& admin, int32_t node, client::decision& decided) {
  constexpr int unchanged_max = 30;
  const program::interrupts signals;
  uint32_t leaders = UINT32_MAX;
  bool controls = false;
  for (int unchanged = 0; unchanged < unchanged_max; ++unchanged) {
    auto info = admin.info();
    if (!info) return;
    auto found = std::ranges::find(info->nodes, node, &client::node_info::id);
    if (found == info->nodes.end()) return;
    if (found->leaders < std::exchange(leaders, found->leaders)) unchanged = 0;
    controls = info->controller == node;
    if ((leaders == 0 && !controls && info->controller >= 0)
        || !signals.wait_for(std::chrono::milliseconds{100}))
      break;
  }
  if (leaders > 0)
    decided.notes.push_back(joined("it still leads ", leaders, " partitions, until another replica can"));
  if (controls) decided.notes.emplace_back("it is still the controller, until another voter can be");
}

int run_drain(program::console& term, const node_options& o) {
  return with_nodes(term, o.connection, {o.node}, [&](const auto& cluster, const auto& ids) {
    const auto node = ids.front();
    auto drain = [&](const client::admin& admin) {
      auto decided = admin.drain(node, {o.force, o.keep.value_or(std::chrono::milliseconds{0})});
      if (decided) await_hand_over(admin, node, *decided);
      return decided;
    };
    return run_operation(
        term, cluster, drain,
        joined("node ", node, " is drained, until 'pessoa node undrain ", std::to_string(node), "'"));
  });
}

int run_undrain(program::console& term, const node_options& o) {
  return with_nodes(term, o.connection, {o.node}, [&](const auto& cluster, const auto& ids) {
    return run_operation(
        term, cluster, [&](const client::admin& admin) { return admin.undrain(ids.front()); },
        joined("node ", ids.front(), " gets its leaderships back"));
  });
}

// After a takeover, the name of a lost node belongs to its successor.
client::result<void> check_names_confirmed(const client::admin& admin, const std::vector<int32_t>& ids,
                                           const node_options& o) {
  for (size_t i = 0; i < ids.size(); ++i) {
    if (o.nodes[i].name.empty() || std::ranges::count(o.confirmed, ids[i], &node_argument::id) > 0) continue;
    PESSOA_TRY(const auto info, admin.info());
    const auto node = std::ranges::find(info.nodes, ids[i], &client::node_info::id);
    const bool is_running = node != info.nodes.end() && node->state != "down";
    if (is_running || !o.confirmed.empty())
      return client::error{
          ec::invalid_argument,
          joined(o.nodes[i].name, " is node ", ids[i], is_running ? ", which is running" : "",
                 ": if you mean that node, confirm it with --confirm-id ", program::join(ids, ","))};
  }
  return {};
}

int run_removal(program::console& term, const node_options& o) {
  if (!o.cancel && !o.yes) {
    std::string named;
    for (const auto& node : o.nodes)
      named += joined(named.empty() ? "" : ", ", node.name.empty() ? std::to_string(node.id) : node.name);
    return term.usage(joined("a removed node never returns: confirm the removal of ",
                             o.nodes.size() == 1 ? "node " : "nodes ", named, " with --yes"),
                      "pessoa node remove");
  }
  return with_nodes(term, o.connection, o.nodes, [&](const auto& cluster, const auto& ids) {
    const auto decide = [&](const client::admin& admin) -> client::result<client::decision> {
      if (o.cancel) return admin.cancel_removal(ids);
      PESSOA_CHECK(check_names_confirmed(admin, ids, o));
      return admin.remove_nodes(ids, o.lower_replicas);
    };
    const auto info = cluster.info();
    const bool has_member =
        !info || std::ranges::find_first_of(ids, info->nodes, {}, {}, &client::node_info::id) != ids.end();
    const auto* outcome = o.cancel     ? " is cancelled"
                          : has_member ? " has begun; it is over when 'pessoa cluster moves -w' ends"
                                       : " is over";
    return run_operation(term, cluster, decide, "the removal of " + name_nodes(ids) + outcome);
  });
}

} // namespace

void add_node(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("node", "Check whether a node can stop; drain and remove nodes");
  app.require_subcommand();
  auto o = std::make_shared<node_options>();
  auto verb = [&](const char* name, const char* about, int (*run)(program::console&, const node_options&)) {
    auto sub = app.add_subcommand(name, about);
    program::add_connection(sub, o->connection);
    sub.callback([&inv, o, run] { inv.run = [&term = inv.term, o, run] { return run(term, *o); }; });
    return sub;
  };

  auto check = verb("can-stop", "Exit 0 when the nodes can stop without an outage, 3 when not", run_can_stop);
  check.add_parsed("NODES", o->nodes, parse_node_arguments, "Node ids or host names, such as 2 or 2,5")
      .required();
  check.add_flag("-e,--exit-when-safe", o->wait, "Wait until they can");
  check.add_parsed("--timeout", o->timeout, program::parse_duration, "How long -e waits (60s)");
  program::add_output(check, o->as_json);

  auto drain =
      verb("drain", "Move a node's leaderships away, if it can stop; it keeps its replicas", run_drain);
  drain.add_parsed("NODE", o->node, parse_node_argument, "The node's id or host name").required();
  drain.add_parsed("--for", o->keep, program::parse_duration,
                   "For so long its replicas are not recreated on other nodes");
  drain.add_flag("--force", o->force, "Also if it cannot stop");

  verb("undrain", "Let a drained node lead again", run_undrain)
      .add_parsed("NODE", o->node, parse_node_argument, "The node's id or host name")
      .required();

  auto remove =
      verb("remove", "Move the replicas of living or dead nodes away, and remove the nodes", run_removal);
  remove.add_parsed("NODES", o->nodes, parse_node_arguments, "Node ids or host names, such as 4 or 4,5,6")
      .required();
  remove.add_parsed("--confirm-id", o->confirmed, parse_node_arguments,
                    "The ids of nodes that are given by name; needed if one is running");
  remove.add_flag("--lower-replicas", o->lower_replicas, "Drop the replicas that no remaining node can take");
  remove.add_flag("--cancel", o->cancel, "Cancel a removal that is not over");
  remove.add_flag("--yes", o->yes, "Confirm the removal");
}

} // namespace pessoa::cli

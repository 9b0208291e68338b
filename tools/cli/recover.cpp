// pessoa recover --data DIR [--lost N,...] [--yes]
#include "node/recover.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/node_argument.hpp"

namespace pessoa::cli {

namespace {

result<void> parse_nodes(const std::string& text, node::recover_options& into) {
  PESSOA_TRY(const auto nodes, parse_node_arguments(text));
  for (const auto& node : nodes)
    if (node.name.empty())
      into.lost.emplace(node.id);
    else
      into.lost_names.push_back(node.name);
  return {};
}

int run_recover(program::console& term, const node::recover_options& o) {
  auto report = node::recover(o);
  if (!report) return term.fail(report.error());
  auto& plan = report->plan;
  term.line(joined("survivor   node ", report->survivor));
  term.line(joined("metadata   term ", report->term, ", index ", report->index));
  for (auto node : plan.lost)
    term.line(joined("given up   node ", node));
  term.line(joined("in sync    ", plan.complete, " partitions, as far as this node knows"));
  for (auto& name : plan.behind)
    term.line("behind     " + name + " may lose its newest records");
  for (auto& name : plan.emptied)
    term.line("lost       " + name + " has no replica left, and begins again empty");
  if (report->journal_loss)
    term.line(
        "journal    " + *report->journal_loss
        + ": this node may lack its newest records and metadata, so prefer a survivor that has its journal");
  term.flush();
  if (!o.apply)
    return term.usage("nothing was changed. If these nodes are permanently lost, stop all others, and repeat "
                      "this with --yes on the one with the highest term and index",
                      "pessoa recover");
  term.say("this node is now the only voter: start it, then the other survivors, and restart the clients. "
           "Never start the nodes that were given up");
  return program::exit_ok;
}

} // namespace

void add_recover(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand(
      "recover", "Recover from the permanent loss of a majority of the voters; may lose records");
  auto o = std::make_shared<node::recover_options>();
  app.add_text("--data", o->data, "The data directory of a surviving node, which is stopped").required();
  app.add_each_taken(
      "--lost", [o](const std::string& text) { return parse_nodes(text, *o); },
      "The lost nodes by id or host name, such as 2,3 (with up to three nodes: all others)");
  app.add_flag("--yes", o->apply, "Execute the plan; otherwise it is only printed");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_recover(term, *o); }; });
}

} // namespace pessoa::cli

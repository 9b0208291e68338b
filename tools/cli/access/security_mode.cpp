#include "tools/cli/access/security_mode.hpp"

#include "client/access_control.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"

namespace pessoa::cli {

namespace {

struct mode_options {
  program::connection_options connection;
  std::chrono::milliseconds since = std::chrono::minutes{5};
  bool confirmed = false, as_json = false;
};

using node_statuses = std::vector<node_security_status>;

client::result<node_statuses> recent_status(const mode_options& o, const client::access_control& control) {
  PESSOA_TRY(auto nodes, control.status());
  for (auto& node : nodes)
    std::erase_if(node.tolerated, [&](const tolerated_caller& each) {
      return node.mode == security_mode::enforcing || each.age_ms > o.since.count();
    });
  return nodes;
}

bool has_tolerated(const node_statuses& nodes) {
  return std::ranges::any_of(nodes, [](const auto& node) { return !node.tolerated.empty(); });
}

std::string tolerated_table(const node_statuses& nodes) {
  program::table out{
      {"node", "principal", "host", "listener", "client id", "last seen", "would be refused because"}};
  for (const auto& node : nodes)
    for (const auto& each : node.tolerated)
      out.row({std::to_string(node.node), each.principal, each.host, each.listener,
               pessoa::quoted(each.client_id), joined(each.age_ms / 1000, " s ago"), each.reason});
  return out.text();
}

program::json status_as_json(const node_statuses& nodes) {
  program::json out = program::json::array();
  for (const auto& node : nodes) {
    program::json callers = program::json::array();
    for (const auto& each : node.tolerated)
      callers.push_back({{"principal", each.principal},
                         {"host", each.host},
                         {"listener", each.listener},
                         {"clientId", each.client_id},
                         {"reason", each.reason},
                         {"ageMs", each.age_ms}});
    out.push_back(
        {{"node", node.node},
         {"mode", std::string{name_of(node.mode)}},
         {"answered", node.answered},
         {"enforcesInMs", node.enforces_in_ms < 0 ? program::json{} : program::json(node.enforces_in_ms)},
         {"tolerated", callers}});
  }
  return {{"nodes", out}};
}

bool is_silent(const node_security_status& node) {
  return node.mode != security_mode::none && !node.answered;
}

int show_security_status(program::console& term, const mode_options& o,
                         const client::access_control& control) {
  const auto nodes = recent_status(o, control);
  if (!nodes) return program::fail(term, nodes.error());
  if (o.as_json) {
    term.data_line(program::print(status_as_json(*nodes)));
    return program::exit_ok;
  }
  program::table modes{{"node", "mode"}};
  for (const auto& node : *nodes)
    modes.row({std::to_string(node.node),
               joined(name_of(node.mode), is_silent(node) ? " at its start; it has not answered" : "")});
  term.write(modes.text());
  if (has_tolerated(*nodes)) term.write('\n' + tolerated_table(*nodes));
  if (!has_tolerated(*nodes) && std::ranges::all_of(*nodes, [](const auto& node) {
        return node.mode == security_mode::permissive && node.answered;
      }))
    term.say("no recent caller would be refused: 'pessoa security enforce' secures the cluster");
  return program::exit_ok;
}

int set_security_mode(program::console& term, const client::access_control& control, security_mode mode) {
  if (const auto done = control.change({.users = {}, .mode = mode}); !done)
    return program::fail(term, done.error());
  term.say(mode == security_mode::enforcing
               ? "the cluster enforces TLS, login and its rules"
               : "the cluster is permissive: it serves everyone until 'pessoa security enforce'");
  return program::exit_ok;
}

int enforce_security(program::console& term, const mode_options& o, const client::access_control& control) {
  const auto nodes = recent_status(o, control);
  if (!nodes) return program::fail(term, nodes.error());
  // The controller names a node without the secret, which --yes does not help against.
  const bool needs_consent =
      !o.confirmed && std::ranges::count(*nodes, security_mode::none, &node_security_status::mode) == 0;
  if (needs_consent && has_tolerated(*nodes)) {
    term.write(tolerated_table(*nodes));
    return term.refuse(program::exit_denied, "these recent callers would be refused",
                       "give them logins and rules, or enforce with --yes; your own earlier commands without "
                       "the secret count too, until they are older than --since");
  }
  if (const auto silent = std::ranges::find_if(*nodes, is_silent); needs_consent && silent != nodes->end())
    return term.refuse(program::exit_denied,
                       joined("node ", silent->node, " has not said whom it would refuse"),
                       "start it, or enforce with --yes");
  return set_security_mode(term, control, security_mode::enforcing);
}

int relax_security(program::console& term, const mode_options& /*o*/, const client::access_control& control) {
  return set_security_mode(term, control, security_mode::permissive);
}

using mode_action = int (*)(program::console&, const mode_options&, const client::access_control&);

int run_security_mode(program::console& term, const mode_options& o, mode_action action) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  if (action != show_security_status) program::announce(term, *cluster);
  return action(term, o, client::access_control{*cluster});
}

} // namespace

void add_security_mode(program::command security, program::invocation& inv) {
  auto o = std::make_shared<mode_options>();
  const auto verb = [&](const char* name, const char* about, mode_action action) {
    auto sub = security.add_subcommand(name, about);
    program::add_connection(sub, o->connection);
    sub.callback([&inv, o, action] {
      inv.run = [&term = inv.term, o, action] { return run_security_mode(term, *o, action); };
    });
    if (action != relax_security)
      sub.add_parsed("--since", o->since, program::parse_duration, "Callers of so long ago are recent (5m)");
    return sub;
  };
  program::add_output(
      verb("status", "Each node's mode, and the callers that enforcing would refuse", show_security_status),
      o->as_json);
  verb("enforce", "Refuse callers without TLS, login or rights", enforce_security)
      .add_flag("--yes", o->confirmed, "Also if recent callers would be refused");
  verb("relax", "Serve everyone again, and record who would be refused", relax_security);
}

} // namespace pessoa::cli

// pessoa acl add | remove | check | list
#include "client/access_control.hpp"
#include "client/rule_text.hpp"
#include "schema/access/match_checks.hpp"
#include "schema/topic_config.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/access/access_values.hpp"
#include "tools/cli/access/checked_change.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct acl_options : rule_set {
  program::connection_options connection;
  bool as_json = false;
};

int add_rules(program::console& term, const acl_options& o, const client::access_control& control) {
  if (const auto done = change_and_warn(term, control, {{}, o.rules()}); !done)
    return program::fail(term, done.error());
  for (const auto& rule : o.rules())
    term.say("added: " + to_string(rule));
  return program::exit_ok;
}

int remove_rules(program::console& term, const acl_options& o, const client::access_control& control) {
  const auto all = control.list();
  if (!all) return program::fail(term, all.error());
  for (const auto& rule : o.rules())
    if (std::ranges::count(all->rules, rule) == 0)
      return term.fail(
          {ec::not_found, "there is no rule \"" + to_string(rule) + "\"; 'pessoa acl list' shows all"});
  if (const auto done = control.change({{}, {}, o.rules()}); !done) return program::fail(term, done.error());
  for (const auto& rule : o.rules())
    term.say("removed: " + to_string(rule));
  return program::exit_ok;
}

int check_rules(program::console& term, const acl_options& o, const client::access_control& control) {
  int status = program::exit_ok;
  for (const auto& question : o.rules()) {
    // A stored rule for such a name would answer, although it matches no topic.
    if (question.kind == resource_kind::topic && question.name != "*" && !question.prefixed)
      if (const auto valid = check_topic_name(question.name); !valid) return term.fail(valid.error());
    const auto verdict = control.check(question);
    if (!verdict) return program::fail(term, verdict.error());
    term.line((verdict->allowed ? "allowed: " : "denied: ") + verdict->reason);
    if (!verdict->allowed) status = program::exit_denied;
  }
  return status;
}

int list_rules(program::console& term, const acl_options& o, const client::access_control& control) {
  const auto all = control.list();
  if (!all) return program::fail(term, all.error());
  program::json rows = program::json::array();
  program::table text{{"principal", "permission", "operation", "resource", "name", "host"}};
  for (const auto& rule : all->rules) {
    if (!o.user.empty() && rule.principal != client::principal_named(o.user)) continue;
    if (const auto matches = check_can_match(rule, all->users); !matches) term.warn(matches.error().message);
    rows.push_back(reports::rule_as_json(rule));
    text.row({rule.principal, rule.deny ? "deny" : "allow", std::string{name_of(rule.operation)},
              std::string{name_of(rule.kind)}, client::pattern_of(rule), rule.host});
  }
  term.write(o.as_json ? program::print(rows) + '\n' : text.text());
  return program::exit_ok;
}

using acl_action = int (*)(program::console&, const acl_options&, const client::access_control&);

int run_acl(program::console& term, const acl_options& o, acl_action action) {
  if (action != list_rules && o.rules().empty())
    return term.usage("name a resource: --topic, --group, --transactional-id or --cluster", "pessoa acl");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto act = [&] { return action(term, o, client::access_control{*cluster}); };
  if (action != add_rules && action != remove_rules) return show_checked_view(term, *cluster, act);
  program::announce(term, *cluster);
  return act();
}

} // namespace

void add_acl(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("acl", "Access rules of a secured cluster");
  app.require_subcommand();
  auto o = std::make_shared<acl_options>();
  const auto verb = [&](const char* name, const char* about, acl_action action) {
    auto sub = app.add_subcommand(name, about);
    program::add_connection(sub, o->connection);
    sub.callback(
        [&inv, o, action] { inv.run = [&term = inv.term, o, action] { return run_acl(term, *o, action); }; });
    const auto user = sub.add_text("USER", o->user, "A user's name, or * for all");
    if (action == list_rules) return program::add_output(sub, o->as_json);
    user.required();
    sub.add_parsed("OPERATION", o->operation, parse_operation, operation_list).required();
    sub.add_texts("--topic", o->topics, "A topic; 'pay*' is a prefix, '*' all");
    sub.add_texts("--group", o->groups, "A consumer group");
    sub.add_texts("--transactional-id", o->transactional_ids, "A transactional id");
    sub.add_flag("--cluster", o->cluster, "The cluster");
    sub.add_text("--host", o->host,
                 action == check_rules ? "The client's address"
                                       : "Only from this address or network, such as 10.0.0.0/8");
    if (action != check_rules)
      sub.add_flag("--deny", o->deny, "A denial, which wins over all rules that allow");
  };
  verb("add", "Add a rule", add_rules);
  verb("remove", "Remove a rule", remove_rules);
  verb("check", "Whether a user may do something, and by which rule", check_rules);
  verb("list", "All rules, or those of one user", list_rules);
}

} // namespace pessoa::cli

// pessoa quota set | remove | list
#include "client/access_control.hpp"
#include "services/program/connection.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/access/access_values.hpp"
#include "tools/cli/access/checked_change.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct quota_options {
  program::connection_options connection;
  std::optional<std::string> user, client_id;
  std::array<double, quota_kinds.size()> rates{}; // 0: not given
  std::array<bool, quota_kinds.size()> removes{};
  bool as_json = false;

  [[nodiscard]] quota_key key(quota_kind kind) const {
    const auto stored = [](const std::optional<std::string>& name) {
      return name == "*" ? std::optional<std::string>{""} : name;
    };
    return {stored(user), stored(client_id), kind};
  }
};

constexpr std::array quota_flags{"--produce", "--consume", "--mutations"};

int set_quotas(program::console& term, const quota_options& o, const client::access_control& control) {
  access_changed change;
  for (const auto kind : quota_kinds)
    if (const auto rate = o.rates.at(static_cast<size_t>(kind)); rate > 0)
      change.quotas.push_back({o.key(kind), rate});
  if (const auto done = change_and_warn(term, control, change); !done)
    return program::fail(term, done.error());
  for (const auto& quota : change.quotas)
    term.say("set: " + to_string(quota.key) + ", " + format_quota(quota) + " on each node");
  return program::exit_ok;
}

int remove_quotas(program::console& term, const quota_options& o, const client::access_control& control) {
  const auto all = control.quotas();
  if (!all) return program::fail(term, all.error());
  const bool removes_all = std::ranges::count(o.removes, true) == 0;
  access_changed change;
  for (const auto& [key, rate] : *all)
    if (key == o.key(key.kind) && (removes_all || o.removes.at(static_cast<size_t>(key.kind))))
      change.quotas.push_back({key});
  if (change.quotas.empty())
    return term.fail({ec::not_found, "there is no such quota; 'pessoa quota list' shows all"});
  if (const auto done = control.change(change); !done) return program::fail(term, done.error());
  for (const auto& quota : change.quotas)
    term.say("removed: " + to_string(quota.key));
  return program::exit_ok;
}

int list_quotas(program::console& term, const quota_options& o, const client::access_control& control) {
  const auto all = control.quotas();
  if (!all) return program::fail(term, all.error());
  const auto typed = [](const std::string& name) { return name.empty() ? "*" : name; };
  program::json rows = program::json::array();
  program::table text{{"user", "client id", "quota", "on each node"}};
  for (const auto& quota : *all) {
    const auto& [user, client_id, kind] = quota.key;
    rows.push_back(reports::quota_as_json(quota));
    text.row({typed(user.value_or("-")), typed(client_id.value_or("-")), std::string{name_of(kind)},
              format_quota(quota)});
  }
  term.write(o.as_json ? program::print(rows) + '\n' : text.text());
  return program::exit_ok;
}

using quota_action = int (*)(program::console&, const quota_options&, const client::access_control&);

int run_quota(program::console& term, const quota_options& o, quota_action action) {
  if (action != list_quotas && ((!o.user && !o.client_id) || o.user == "" || o.client_id == ""))
    return term.usage("name a --user, a --client-id, or both; '*' stands for each", "pessoa quota");
  if (action == set_quotas && std::ranges::max(o.rates) == 0)
    return term.usage("give a rate: --produce, --consume or --mutations", "pessoa quota set");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto act = [&] { return action(term, o, client::access_control{*cluster}); };
  if (action == list_quotas) return show_checked_view(term, *cluster, act);
  program::announce(term, *cluster);
  return act();
}

} // namespace

void add_quota(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("quota", "Limit the rates of users and client ids");
  app.require_subcommand();
  auto o = std::make_shared<quota_options>();
  const auto verb = [&](const char* name, const char* about, quota_action action) {
    auto sub = app.add_subcommand(name, about);
    program::add_connection(sub, o->connection);
    sub.callback([&inv, o, action] {
      inv.run = [&term = inv.term, o, action] { return run_quota(term, *o, action); };
    });
    if (action == list_quotas) return sub;
    sub.add_text("--user", o->user, "A user's name; '*' is each user without a quota of its own");
    sub.add_text("--client-id", o->client_id, "A client id; '*' likewise");
    return sub;
  };
  const auto set = verb("set", "Set quotas, which hold on each node", set_quotas);
  set.add_parsed(quota_flags[0], o->rates[0], parse_byte_rate, "Bytes written in a second, such as 10MiB");
  set.add_parsed(quota_flags[1], o->rates[1], parse_byte_rate, "Bytes read in a second");
  set.add_parsed(quota_flags[2], o->rates[2], program::parse_rate,
                 "Partitions created or deleted in a second");
  const auto remove = verb("remove", "Remove the quotas of a user or client id", remove_quotas);
  for (size_t i = 0; i < quota_flags.size(); ++i)
    remove.add_flag(quota_flags.at(i), o->removes.at(i),
                    "Only its " + std::string{name_of(quota_kinds.at(i))});
  program::add_output(verb("list", "All quotas", list_quotas), o->as_json);
}

} // namespace pessoa::cli

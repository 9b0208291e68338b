// pessoa user create | alter | delete | list
#include "client/access_control.hpp"
#include "client/rule_text.hpp"
#include "schema/access/scram.hpp"
#include "schema/files/small_file.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/access/access_values.hpp"
#include "tools/cli/access/checked_change.hpp"
#include "tools/cli/access/login_text.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct user_options : user_grants {
  program::connection_options connection;
  std::string name;
  std::optional<std::string> password_file;
  client_family family = client_family::profile;
  bool admin = false, not_admin = false, new_password = false, no_password = false, as_json = false;
};

// The file's first line, or a random one.
result<std::string> choose_password(const user_options& o) {
  if (!o.password_file) return to_hex(secure_random(16));
  PESSOA_TRY(auto text, read_text_file(*o.password_file));
  return parse_password(std::move(text), *o.password_file);
}

// The settings are made first: a generated password that cannot be printed would be lost.
int store_user(program::console& term, const user_options& o, const client::cluster& cluster,
               user_change::action action) {
  const client::access_control control{cluster};
  user_change user{o.name, action};
  if (o.admin || o.not_admin) user.admin = !o.not_admin;
  std::string settings;
  if (o.password_file || o.new_password || (action == user_change::action::create && !o.no_password)) {
    const auto password = choose_password(o);
    if (!password) return term.fail(password.error());
    const auto login = password_text(o.family, o.name, *password);
    if (!login) return term.fail(login.error());
    const auto all = control.list();
    const auto info = cluster.info();
    if (!all || !info) return program::fail(term, all ? info.error() : all.error());
    settings = connection_text(term, o.family, *info, all->authorities) + *login;
    user.verifiers = {make_verifier(digest_kind::sha256, *password),
                      make_verifier(digest_kind::sha512, *password)};
  }
  if (const auto done = change_and_warn(term, control, {{user}, granted_rules(o.name, o)}); !done)
    return program::fail(term, done.error());
  term.say("user " + pessoa::quoted(o.name)
           + (action == user_change::action::create ? " is created" : " is changed")
           + (settings.empty() ? "" : "; save these settings, which are shown only now"));
  if (action == user_change::action::create && !o.consume.empty() && o.groups.empty() && !o.admin)
    term.say("it may join no consumer group; allow one with 'pessoa acl add USER read --group NAME'");
  term.write(settings);
  return program::exit_ok;
}

int create_user(program::console& term, const user_options& o, const client::cluster& cluster) {
  return store_user(term, o, cluster, user_change::action::create);
}

int alter_user(program::console& term, const user_options& o, const client::cluster& cluster) {
  return store_user(term, o, cluster, user_change::action::alter);
}

int delete_user(program::console& term, const user_options& o, const client::cluster& cluster) {
  const client::access_control control{cluster};
  auto all = control.list();
  if (!all) return program::fail(term, all.error());
  const auto removal = client::user_removal(o.name, all->rules);
  if (const auto done = control.change(removal); !done) return program::fail(term, done.error());
  term.say("user " + pessoa::quoted(o.name) + " is deleted, with the rules that allowed it something: "
           + std::to_string(removal.removed.size()));
  return program::exit_ok;
}

int show_users(program::console& term, const user_options& o, const client::cluster& cluster) {
  const auto all = client::access_control{cluster}.list();
  if (!all) return program::fail(term, all.error());
  program::json rows = program::json::array();
  program::table text{{"name", "admin", "mechanisms"}};
  for (const auto& user : all->users) {
    rows.push_back(reports::user_as_json(user));
    const std::vector<std::string> mechanisms = rows.back()["mechanisms"];
    text.row({user.name, user.admin == true ? "yes" : "no",
              mechanisms.empty() ? "-" : program::join(mechanisms, ",")});
  }
  term.write(o.as_json ? program::print(rows) + '\n' : text.text());
  return program::exit_ok;
}

int list_users(program::console& term, const user_options& o, const client::cluster& cluster) {
  return show_checked_view(term, cluster, [&] { return show_users(term, o, cluster); });
}

void add_grants(program::command app, user_options& o) {
  app.add_flag("--admin", o.admin, "May do everything");
  app.add_texts("--produce", o.produce, "May write this topic, and read schemas; 'pay*' is a prefix");
  app.add_texts("--consume", o.consume, "May read this topic, and schemas");
  app.add_texts("--group", o.groups, "May be a member of this consumer group");
  app.add_texts("--transactional-id", o.transactional_ids, "May use this transactional id");
  app.add_text("--password-file", o.password_file, "A file with the password; otherwise one is generated");
  app.add_parsed("--for", o.family, parse_client_family,
                 "Print the settings for profile (our command and client), librdkafka or java");
}

} // namespace

void add_user(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("user", "Users of a secured cluster");
  app.require_subcommand();
  auto o = std::make_shared<user_options>();
  const auto verb = [&](const char* name, const char* about,
                        int (*run)(program::console&, const user_options&, const client::cluster&)) {
    auto sub = app.add_subcommand(name, about);
    if (run != list_users) sub.add_text("NAME", o->name, "The user").required();
    program::add_connection(sub, o->connection);
    sub.callback([&inv, o, run] {
      inv.run = [&term = inv.term, o, run] {
        const auto cluster = program::connect(o->connection, term);
        if (cluster && run != list_users) program::announce(term, *cluster);
        return cluster ? run(term, *o, *cluster) : program::fail(term, cluster.error());
      };
    });
    return sub;
  };
  auto create = verb("create", "Create a user with its rules, and print its client's settings", create_user);
  add_grants(create, *o);
  create.add_flag("--no-password", o->no_password,
                  "For a certificate; NAME is its subject, such as CN=app,O=shop");
  auto alter = verb("alter", "Give a user more rights, or a new password", alter_user);
  add_grants(alter, *o);
  alter.add_flag("--new-password", o->new_password,
                 "Generate a password; connections with the former one end");
  alter.add_flag("--no-admin", o->not_admin, "Only the rules apply from now on");
  verb("delete", "Delete a user and the rules that allow it something; its connections end", delete_user);
  program::add_output(verb("list", "All users", list_users), o->as_json);
}

} // namespace pessoa::cli

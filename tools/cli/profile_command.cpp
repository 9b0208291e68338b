// pessoa profile list|use|print
#include "services/program/connection.hpp"
#include "services/program/profile.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "tools/cli/command/command.hpp"

#include <filesystem>

namespace pessoa::cli {

namespace {

int list_profiles(program::console& term, bool as_json) {
  program::profile_store store{term.env()};
  auto selected = store.selected();
  program::json rows = program::json::array();
  program::table text{{"", "name", "bootstrap"}};
  for (auto& name : store.names()) {
    auto found = store.load(name);
    if (!found) {
      term.warn(found.error().message);
      continue;
    }
    rows.push_back({{"name", name}, {"selected", name == selected}, {"bootstrap", found->bootstrap}});
    text.row({name == selected ? "*" : "", name, program::join(found->bootstrap, ",")});
  }
  if (as_json)
    term.data_line(program::print(rows));
  else if (rows.empty())
    term.say(
        "there are no profiles; 'pessoa dev up' makes one, 'pessoa profile use NAME -b HOST:PORT' another");
  else
    term.write(text.text());
  return program::exit_ok;
}

int use_profile(program::console& term, const std::string& name, const program::connection_options& given) {
  program::profile_store store{term.env()};
  if (given.bootstrap || given.client_settings || given.secret_file) {
    const auto to = given.client_settings ? program::resolve(given, term)
                                          : program::target{given.bootstrap.value_or(""), "", ""};
    if (!to) return term.fail(to.error());
    if (!given.bootstrap && to->origin != "the client settings")
      return term.usage("a new profile needs -b HOST:PORT", "pessoa profile use");
    program::profile made;
    made.name = name;
    if (given.secret_file) made.secret_file = std::filesystem::absolute(*given.secret_file);
    if (given.client_settings) made.client_settings = std::filesystem::absolute(*given.client_settings);
    std::string_view rest = to->bootstrap;
    while (true) {
      auto comma = rest.find(',');
      made.bootstrap.emplace_back(rest.substr(0, comma));
      if (comma == std::string_view::npos) break;
      rest.remove_prefix(comma + 1);
    }
    if (auto saved = store.save(made); !saved) return term.fail(saved.error());
  } else if (auto found = store.load(name); !found) {
    return term.fail(found.error());
  }
  if (auto done = store.select(name); !done) return term.fail(done.error());
  term.say("profile " + name + " is selected");
  return program::exit_ok;
}

int print_profile(program::console& term, std::string name, bool as_json) {
  program::profile_store store{term.env()};
  if (name.empty()) name = store.selected();
  if (name.empty())
    return term.fail({ec::not_found, "no profile is selected: name one, or 'pessoa profile use NAME'"});
  auto found = store.load(name);
  if (!found) return term.fail(found.error());
  if (as_json) {
    program::json out{
        {"name", name}, {"bootstrap", found->bootstrap}, {"clusterId", nullptr}, {"dev", found->dev}};
    if (!found->cluster_id.empty()) out["clusterId"] = found->cluster_id;
    term.data_line(program::print(out));
    return program::exit_ok;
  }
  term.line("name       " + name);
  term.line("bootstrap  " + program::join(found->bootstrap, ","));
  if (!found->cluster_id.empty()) term.line("cluster    " + found->cluster_id);
  return program::exit_ok;
}

} // namespace

void add_profile(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("profile", "Named clusters, one of them selected");
  app.require_subcommand();
  struct options {
    bool as_json = false;
    std::string name;
    program::connection_options connection;
  };
  auto o = std::make_shared<options>();

  auto list = app.add_subcommand("list", "All profiles");
  program::add_output(list, o->as_json);
  list.callback([&inv, o] { inv.run = [&term = inv.term, o] { return list_profiles(term, o->as_json); }; });

  auto use = app.add_subcommand("use", "Select a profile; with -b, create it first");
  use.add_text("NAME", o->name, "The profile").required();
  use.add_text("-b,--bootstrap,--bootstrap-server,--brokers", o->connection.bootstrap,
               "HOST:PORT[,...] of a new profile");
  use.add_text("--secret-file", o->connection.secret_file, "The new profile logs in with this secret");
  use.add_text("--client-settings", o->connection.client_settings,
               "The new profile logs in with the settings in this file");
  use.callback(
      [&inv, o] { inv.run = [&term = inv.term, o] { return use_profile(term, o->name, o->connection); }; });

  auto show = app.add_subcommand("print", "One profile, by default the selected one");
  show.add_text("NAME", o->name, "The profile");
  program::add_output(show, o->as_json);
  show.callback(
      [&inv, o] { inv.run = [&term = inv.term, o] { return print_profile(term, o->name, o->as_json); }; });
}

} // namespace pessoa::cli

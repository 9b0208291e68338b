// pessoa start: a node in the foreground.
#include "node/node.hpp"
#include "node/settings/node_exposure.hpp"
#include "tools/cli/command/command.hpp"

namespace pessoa::cli {

namespace {

struct start_flags {
  std::map<std::string, std::string> values; // by setting
  bool begin_new = false, insecure = false;
  std::vector<std::string> join;
  std::optional<std::string> config;
  bool print_config = false;
};

std::string help_of(const node::setting_info& info) {
  std::string out{info.about};
  out += " (" + std::string{info.type};
  if (!info.range.empty()) out += ", " + std::string{info.range};
  if (!info.default_text.empty()) out += "; default " + std::string{info.default_text};
  return out + ")";
}

int start(program::console& term, start_flags& o) {
  if (o.begin_new) o.values["new"] = "on";
  if (o.insecure) o.values["insecure"] = "on";
  for (auto& address : o.join)
    o.values["join"] += (o.values["join"].empty() ? "" : ",") + address;
  auto loaded = node::load_settings({o.values, term.env(), o.config, o.print_config});
  if (!loaded) return term.usage(loaded.error().message, "pessoa start");
  for (auto& warning : loaded->warnings)
    term.warn(warning);
  const auto risk = check_exposure(node::exposure_of(loaded->settings), loaded->settings.insecure);
  if (!risk) return term.fail(risk.error());
  if (!risk->empty()) term.warn(*risk);
  if (o.print_config) {
    term.write(node::write_settings_file(loaded->given));
    return program::exit_ok;
  }
  return program::status_of(node::run_node(loaded->settings));
}

} // namespace

void add_start(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("start", "Run a node in the foreground");
  app.footer(
      "An empty data directory needs --new (create a cluster) or --join HOST:PORT (join one). With both, "
      "every node has the\n"
      "same command line: --new --join a:18881,b:18881,c:18881 joins that cluster, or founds it when all "
      "three are empty.\n"
      "Each setting may also be given in the environment (--peer-listen is PESSOA_PEER_LISTEN) or, under the "
      "flag's\n"
      "name, in the TOML file of --config; a flag wins over the environment, the environment over the file.");
  auto o = std::make_shared<start_flags>();
  for (auto& info : node::setting_table()) {
    if (info.name == "new") {
      app.add_flag("--new", o->begin_new, std::string{info.about});
    } else if (info.name == "insecure") {
      app.add_flag("--insecure", o->insecure, std::string{info.about});
    } else if (info.name == "join") {
      app.add_texts("--join", o->join, help_of(info));
    } else {
      std::string name{info.name};
      app.add_taken(
          "--" + name,
          [o, name](const std::string& text) {
            o->values[name] = text;
            return result<void>{};
          },
          help_of(info));
    }
  }
  app.add_text("--config", o->config, "A TOML file of settings (PESSOA_CONFIG)");
  app.add_flag("--print-config", o->print_config,
               "Check the settings and print them as a file for --config, each explained; start nothing");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return start(term, *o); }; });
}

} // namespace pessoa::cli

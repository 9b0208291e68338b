// pessoa connect check FILE | reset FILE NAME --yes
#include "connect/command/description.hpp"
#include "connect/command/verbs.hpp"
#include "connect/runtime/setup.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

result<notes> check_in_cluster(const client::cluster& cluster, const definition& of, bool file_has_sources) {
  notes out;
  for (const auto& name : of.topics) {
    const auto found = cluster.topic(name);
    if (found) continue;
    if (found.error().code != ec::unknown_topic) return found.error();
    if (!file_has_sources) return missing_input(name);
    out.push_back("topic " + name + " does not exist yet; the sink waits until a source has created it");
  }
  const auto known = describe_connector(cluster, of.name);
  if (!known) return known.error().code == ec::not_found ? result<notes>{out} : known.error();
  PESSOA_TRY(const auto state_topic, cluster.topic(state_topic_of(of.name)));
  PESSOA_CHECK(check_state_topic(state_topic, known->state, of));
  if (!known->group.members.empty()) PESSOA_CHECK(check_same_settings(known->state, of));
  return out;
}

// False for a problem.
bool print_findings(cli::console& term, const result<notes>& found) {
  if (!found) {
    term.line("  problem: " + found.error().message);
    if (!found.error().hint.empty()) term.line("    " + found.error().hint);
    return false;
  }
  for (const auto& note : *found)
    term.line("  note: " + note);
  return true;
}

} // namespace

int check_connectors(cli::console& term, const command_options& o, const config_file& config) {
  const auto cluster = connect_as_configured(config, o.connection, term);
  bool all_ok = cluster.ok();
  for (const auto& each : config.connectors) {
    const auto instance = make_connector(*each);
    term.line(each->name + " (" + each->type + "): " + instance->guarantee());
    term.flush();
    bool ok = print_findings(term, without_exceptions([&] { return instance->check(); }));
    if (cluster)
      ok = print_findings(term, check_in_cluster(*cluster, *each, config.connectors.front()->is_source()))
           && ok;
    if (ok) term.line("  ok");
    all_ok = all_ok && ok;
  }
  if (!cluster) return cli::fail(term, cluster.error());
  return all_ok ? cli::exit_ok : cli::exit_failed;
}

// The state topic goes last, so that an interrupted reset can be repeated.
int reset_connector(cli::console& term, const command_options& o, const config_file& config) {
  const auto chosen = std::ranges::find(config.connectors, o.name, &definition::name);
  if (chosen == config.connectors.end())
    return term.refuse(cli::exit_not_found, "the file has no connector " + pessoa::quoted(o.name),
                       "give the NAME of a [source.NAME] or [sink.NAME]");
  if (!o.yes)
    return term.usage("the connector's next run moves all records again: confirm with --yes",
                      "pessoa connect reset");
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return cli::fail(term, cluster.error());
  cli::announce(term, *cluster);
  const auto known = describe_connector(*cluster, o.name);
  if (!known) return cli::fail_at_runtime(term, known.error());
  if (!known->group.members.empty())
    return term.refuse(cli::exit_failed,
                       "connector " + o.name + " has workers: " + std::to_string(known->group.members.size()),
                       "stop them first; one that was killed counts until its session has expired");
  const auto done = without_exceptions([&] { return make_connector(**chosen)->reset(); });
  if (!done) return cli::fail_at_runtime(term, done.error());
  const client::admin admin{*cluster};
  const auto name = state_topic_of(o.name);
  if (const auto gone = admin.delete_group(name); !gone && gone.error().code != ec::not_found)
    return cli::fail_at_runtime(term, gone.error());
  if (const auto gone = admin.delete_topic(name); !gone) return cli::fail_at_runtime(term, gone.error());
  term.say("forgot the positions of " + o.name);
  for (const auto& note : *done)
    term.say(note);
  return cli::exit_ok;
}

} // namespace pessoa::connect

// pessoa connect reset FILE NAME --yes
#include "schema/topic_config.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/setup.hpp"

#include <algorithm>

namespace pessoa::connect {

// The state topic goes last, so that an interrupted reset can be repeated.
int reset_connector(program::console& term, const command_options& o, const config_file& config) {
  const auto chosen = std::ranges::find(config.connectors, o.name, &definition::name);
  if (chosen == config.connectors.end())
    return term.refuse(program::exit_not_found, "the file has no connector " + pessoa::quoted(o.name),
                       "give the NAME of a [source.NAME] or [sink.NAME]");
  if (!o.yes)
    return term.usage("the connector's next run moves all records again: confirm with --yes",
                      "pessoa connect reset");
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto known = describe_connector(*cluster, o.name);
  if (!known) return program::fail_at_runtime(term, known.error());
  if (!known->group.members.empty())
    return term.refuse(program::exit_failed,
                       "connector " + o.name + " has workers: " + std::to_string(known->group.members.size()),
                       "stop them first; one that was killed counts until its session has expired");
  const auto done = without_exceptions(
      [&] { return make_connector(with_positions(**chosen, committed_positions(*cluster)))->reset(); });
  if (!done) return program::fail_at_runtime(term, done.error());
  const client::admin admin{*cluster};
  const auto name = state_topic_of(o.name);
  if (const auto gone = admin.delete_group(name); !gone && gone.error().code != ec::not_found)
    return program::fail_at_runtime(term, gone.error());
  if (const auto gone = admin.delete_topic(name); !gone) return program::fail_at_runtime(term, gone.error());
  term.say("forgot the positions of " + o.name);
  for (const auto& note : *done)
    term.say(note);
  if (!(*chosen)->is_source() && !known->state.positions.empty())
    term.say("if the sink applies deletions, empty its destination before the next run: "
             "it would keep the keys whose tombstones compaction has removed");
  return program::exit_ok;
}

} // namespace pessoa::connect

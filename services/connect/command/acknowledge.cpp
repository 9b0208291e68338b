// pessoa connect acknowledge FILE NAME
#include "pessoa/producer.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"

#include <algorithm>
#include <string>

namespace pessoa::connect {

namespace {

result<void> forget_last_writes(const client::cluster& cluster, const std::string& connector) {
  PESSOA_CHECK(describe_connector(cluster, connector));
  PESSOA_TRY(const auto stored, read_committed_state(cluster, connector));
  PESSOA_TRY(auto writer, client::producer::create(cluster, client::settings{}));
  for (const auto& [place, writes] : stored.outputs)
    PESSOA_CHECK(writer.send(state_topic_of(connector), output_tombstone(place.first, place.second)).get());
  return {};
}

} // namespace

int acknowledge_loss(cli::console& term, const command_options& o, const config_file& config) {
  const auto chosen = std::ranges::find(config.connectors, o.name, &definition::name);
  if (chosen == config.connectors.end() || !(*chosen)->is_source())
    return term.refuse(cli::exit_not_found, "the file has no source " + pessoa::quoted(o.name),
                       "give the NAME of a [source.NAME]");
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return cli::fail(term, cluster.error());
  cli::announce(term, *cluster);
  if (const auto done = forget_last_writes(*cluster, o.name); !done)
    return cli::fail_at_runtime(term, done.error());
  term.say(o.name + " goes on from its positions, without the records that its topics have lost so far");
  return cli::exit_ok;
}

} // namespace pessoa::connect

// pessoa connect snapshot FILE NAME [--table TABLE]...
#include "pessoa/producer.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// Each request has a key of its own, so that forgetting one cannot remove a later one.
result<void> store_request(const client::cluster& cluster, const std::string& connector,
                           const std::string& request, bool all_rows) {
  PESSOA_TRY(auto writer, client::producer::create(cluster, client::settings{}));
  const auto key = joined(all_rows ? all_rows_prefix : request_prefix,
                          std::chrono::system_clock::now().time_since_epoch().count());
  PESSOA_CHECK(writer.send(state_topic_of(connector), position_record(0, key, request)).get());
  return {};
}

} // namespace

int request_snapshot(program::console& term, const command_options& o, const config_file& config) {
  const auto chosen = std::ranges::find(config.connectors, o.name, &definition::name);
  if (chosen == config.connectors.end() || !(*chosen)->is_source())
    return term.refuse(program::exit_not_found, "the file has no source " + pessoa::quoted(o.name),
                       "give the NAME of a [source.NAME]");
  const auto request =
      without_exceptions([&] { return (*chosen)->make_source()->snapshot_request(o.tables); });
  if (!request) return term.refuse(program::exit_usage, request.error().message, request.error().hint);
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto known = describe_connector(*cluster, o.name);
  if (!known) return program::fail_at_runtime(term, known.error());
  const auto state_topic = cluster->topic(state_topic_of(o.name));
  auto stored = state_topic ? check_state_topic(*state_topic, known->state, **chosen) : state_topic.error();
  if (stored) stored = store_request(*cluster, o.name, *request, o.all_rows);
  if (!stored) return program::fail_at_runtime(term, config.with_path(stored.error()));
  term.say("requested a new snapshot of "
           + (o.tables.empty() ? "all tables" : program::join(o.tables, ", ")));
  term.say(known->group.members.empty()
               ? "no worker is running: the next one takes it"
               : "the running worker takes it; see " + command_for("connect status", o.name));
  return program::exit_ok;
}

} // namespace pessoa::connect

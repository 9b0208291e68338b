// pessoa connect acknowledge FILE NAME
#include "pessoa/producer.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/doubts.hpp"
#include "services/connect/runtime/replaced_input.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/topic_patterns.hpp"

#include <algorithm>
#include <string>

namespace pessoa::connect {

namespace {

// Returns the doubts. Each is in the partition of its task, which the positions do not tell.
result<notes> settle_doubts(const client::cluster& cluster, const std::string& connector) {
  PESSOA_TRY(const auto known, describe_connector(cluster, connector));
  PESSOA_TRY(auto stored, read_committed_state(cluster, connector));
  PESSOA_TRY(auto writer, client::producer::create(cluster, client::settings{}));
  const auto topic = state_topic_of(connector);
  for (const auto& [place, writes] : stored.outputs)
    PESSOA_CHECK(writer.send(topic, output_tombstone(place.first, place.second)).get());
  notes settled;
  for (const auto& [key, text] : take_doubts(stored.positions)) {
    for (int32_t task = 0; task < known.source_tasks; ++task)
      PESSOA_CHECK(writer.send(topic, position_record(task, key, std::nullopt)).get());
    settled.push_back(decode_doubt(connector, text).message);
  }
  return settled;
}

// Returns the topics that were replaced.
result<std::vector<std::string>> accept_replaced_inputs(const client::cluster& cluster,
                                                        const definition& of) {
  PESSOA_TRY(const auto known, describe_connector(cluster, of.name));
  PESSOA_TRY(auto writer, client::producer::create(cluster, client::settings{}));
  const auto& stored = known.state.positions;
  std::vector<std::string> accepted;
  PESSOA_TRY(const auto names, expand_patterns(of.topics, cluster));
  for (const auto& name : names) {
    if (is_topic_pattern(name)) continue;
    const auto found = cluster.topic(name);
    if (!found && found.error().code == ec::unknown_topic) continue;
    PESSOA_CHECK(found);
    const auto topic = as_sinks_know(*found);
    const auto warning_key = joined(replacement_warning_prefix, name);
    if (replaced_id(stored, topic).empty() && !stored.contains(warning_key)) continue;
    for (const auto& record : {input_record(of, topic), position_record(0, warning_key, std::nullopt)})
      PESSOA_CHECK(writer.send(state_topic_of(of.name), record).get());
    accepted.push_back(name);
  }
  return accepted;
}

int acknowledge_former_rows(program::console& term, const client::cluster& cluster, const definition& of) {
  const auto accepted = accept_replaced_inputs(cluster, of);
  if (!accepted) return program::fail_at_runtime(term, accepted.error());
  if (accepted->empty())
    return term.refuse(program::exit_failed,
                       "no topic of sink " + of.name + " was replaced, so there is nothing to acknowledge",
                       "if a topic is missing, create it first; see: "
                           + command_for("connect status", of.name));
  for (const auto& topic : *accepted)
    term.say(of.name + " goes on with topic " + topic
             + ", and its destination keeps the rows of the former one");
  return program::exit_ok;
}

} // namespace

int acknowledge_loss(program::console& term, const command_options& o, const config_file& config) {
  const auto chosen = std::ranges::find(config.connectors, o.name, &definition::name);
  if (chosen == config.connectors.end())
    return term.refuse(program::exit_not_found, "the file has no source or sink " + pessoa::quoted(o.name),
                       "give the NAME of a [source.NAME] or [sink.NAME]");
  const auto cluster = connect_as_configured(config, o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  if (!(*chosen)->is_source()) return acknowledge_former_rows(term, *cluster, **chosen);
  const auto settled = settle_doubts(*cluster, o.name);
  if (!settled) return program::fail_at_runtime(term, settled.error());
  for (const auto& doubt : *settled)
    term.say("accepted: " + doubt);
  term.say(o.name + " goes on from its positions, without any records that its topics have lost so far");
  return program::exit_ok;
}

} // namespace pessoa::connect

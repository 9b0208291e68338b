#include "tools/cli/topic/worker_copies.hpp"

#include "client/worker/topic_access.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/command/description.hpp"
#include "services/program/json.hpp"
#include "services/program/state_topics.hpp"
#include "services/program/status.hpp"

#include <algorithm>
#include <optional>

namespace pessoa::cli {

namespace {

using found_copy = client::result<std::optional<client::remaining_copy>>;

// Whether the application's recorded topology reads or writes the topic.
client::result<bool> is_in_topology(const client::cluster& cluster, const std::string& name,
                                    const std::string& topic) {
  std::string stages;
  PESSOA_CHECK(client::read_partition(cluster, {name + ".topology", 0}, [&](const client::received& record) {
    if (record.key == "#stages") stages = record.value.value_or("");
    return client::result<void>{};
  }));
  const auto parsed = json_io::try_parse<program::json>(stages);
  if (!parsed.contains("stages")) return false;
  for (const auto& stage : parsed["stages"])
    for (const auto* side : {"inputs", "outputs"})
      if (stage.contains(side)
          && std::count(stage[side].begin(), stage[side].end(), program::json(topic)) > 0)
        return true;
  return false;
}

found_copy find_in_query(const client::cluster& cluster, const std::string& name, const std::string& topic,
                         bool holds_its_state) {
  PESSOA_TRY(const bool is_used, is_in_topology(cluster, name, topic));
  if (!is_used && !holds_its_state) return {std::nullopt};
  return {client::remaining_copy{
      "worker",
      joined("query ", pessoa::quoted(name),
             " may have old values in its workers' local state, and in its own topics"),
      joined("let it catch up, compact the topics that ", cited(command_for("streams describe", name)),
             " names and ", name, "._reports.changelog, and restart its workers with an empty --state-dir")}};
}

found_copy find_in_sink(const client::cluster& cluster, const std::string& name, const std::string& topic) {
  PESSOA_TRY(const auto of, connect::describe_connector(cluster, name));
  if (of.source_tasks > 0 || std::ranges::count(of.state.topics, topic) == 0) return {std::nullopt};
  const auto sink = "sink " + pessoa::quoted(name);
  if (of.state.type == "sink iceberg")
    return {client::remaining_copy{
        "lake", "the Iceberg table of " + sink + " keeps old values in its files and snapshots",
        "stop the sink, and run it once with deletes=rewrite and --keep-snapshots 0s"}};
  if (of.state.type != "sink postgres" && of.state.type != "sink elasticsearch")
    return {client::remaining_copy{"sink", sink + " has written old values to its destination",
                                   "erase them there"}};
  if (!of.group.members.empty()) return {std::nullopt};
  return {client::remaining_copy{"sink", sink + " has no workers, so its destination may lack deletions",
                                 "start it, or erase the rows there"}};
}

} // namespace

client::result<std::vector<client::remaining_copy>> find_worker_copies(const client::cluster& cluster,
                                                                       const std::string& topic) {
  PESSOA_TRY(const auto all, cluster.topics());
  const program::state_topics states{all};
  const auto holder = states.owner_of(topic);
  std::vector<client::remaining_copy> out;
  for (const auto& home : all) {
    const auto worker = states.owner_of(home.name);
    if (!worker || (!worker->is_connector && !home.name.ends_with(".topology"))) continue;
    const auto found = worker->is_connector
                           ? find_in_sink(cluster, worker->name, topic)
                           : find_in_query(cluster, worker->name, topic,
                                           holder && !holder->is_connector && holder->name == worker->name);
    if (found && *found) out.push_back(**found);
    // A user may give any topic such a name.
    if (found || found.error().code == ec::not_found || found.error().code == ec::invalid_config
        || program::status_of(found.error().code) == program::exit_denied)
      continue;
    out.push_back({"worker",
                   joined("it is not known whether ", pessoa::quoted(worker->name),
                          " reads the topic: ", found.error().message),
                   "run it again when the cluster is healthy"});
  }
  return out;
}

} // namespace pessoa::cli

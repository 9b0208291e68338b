#include "services/connect/command/topic_readers.hpp"

#include "client/scan.hpp"
#include "client/worker/topic_access.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/stored_state.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// Only an empty destination has no keys that the topic's next contents could lack.
std::string advice_for_sink(const std::string& type, const client::topic_info& topic) {
  if (!client::is_compacted(topic)) return {};
  if (type == "sink postgres")
    return "; its table keeps the present rows, so empty it if the topic is deleted and filled again";
  if (type == "sink elasticsearch")
    return "; its index keeps the present documents, so choose a new one if the topic is deleted and filled "
           "again";
  return "; its destination keeps what it has";
}

} // namespace

std::vector<std::string> describe_reading_sinks(const client::cluster& cluster,
                                                const std::vector<std::string>& topics) {
  std::vector<std::string> out;
  const auto all = cluster.topics();
  if (!all) return out;
  const auto prefix = state_topic_of("");
  for (const auto& home : *all) {
    if (!home.name.starts_with(prefix) || !is_connector_name(home.name.substr(prefix.size()))
        || home.partitions.size() != 1 || home.partitions.front().leader < 0)
      continue;
    stored_state stored;
    if (!read_partition(cluster, {home.name, 0}, [&](const auto& record) { return stored.apply(record); }))
      continue;
    for (const auto& topic : *all)
      if (std::ranges::count(topics, topic.name) > 0 && std::ranges::count(stored.topics, topic.name) > 0)
        out.push_back(joined("sink ", home.name.substr(prefix.size()), " reads topic ", topic.name,
                             advice_for_sink(stored.type, topic)));
  }
  return out;
}

} // namespace pessoa::connect

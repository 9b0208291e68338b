#include "services/registry/store/mirror_maker.hpp"

#include "client/worker/topic_access.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>

#include <set>

namespace pessoa::registry {

namespace {

bool has_mirror_maker_offsets(std::string_view topic) {
  return topic.starts_with("mm2-offsets.") && topic.ends_with(".internal");
}

// The alias and the source's topic, from a key such as ["MirrorSourceConnector",{"cluster":"a","partition":0,"topic":"t"}].
std::optional<std::pair<std::string, std::string>> copied_source_of(std::string_view key) {
  const auto parsed = json_io::try_parse<nlohmann::json>(key);
  if (!parsed.is_array() || parsed.size() != 2 || parsed[0] != "MirrorSourceConnector") return std::nullopt;
  const auto& place = parsed[1];
  const auto alias = place.find("cluster"), topic = place.find("topic");
  if (alias == place.end() || topic == place.end() || !alias->is_string() || !topic->is_string())
    return std::nullopt;
  return std::pair{alias->get<std::string>(), topic->get<std::string>()};
}

} // namespace

std::map<std::string, std::string> find_mirror_maker_copies(const client::cluster& cluster) {
  std::map<std::string, std::string> out;
  const auto topics = cluster.topics();
  if (!topics) return out;
  std::set<std::string_view> names;
  for (const auto& topic : *topics)
    names.insert(topic.name);
  const client::record_visitor note = [&](const client::received& record) -> client::result<void> {
    if (const auto source = copied_source_of(record.key.value_or(""))) {
      // By default a copy has the alias in front of its name.
      const auto prefixed = joined(source->first, '.', source->second);
      out[names.contains(prefixed) ? prefixed : source->second] = source->first;
    }
    return {};
  };
  for (const auto& topic : *topics)
    for (size_t i = 0; has_mirror_maker_offsets(topic.name) && i < topic.partitions.size(); ++i)
      if (!client::read_partition(cluster, {topic.name, topic.partitions[i].index}, note)) break;
  return out;
}

} // namespace pessoa::registry

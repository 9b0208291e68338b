#include "tools/cli/records/produce_topic.hpp"

#include "schema/topic_config.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

// "; did you mean orders?", or nothing.
std::string suggest_topic(const client::cluster& cluster, const std::string& name) {
  const auto topics = cluster.topics();
  if (!topics) return {};
  std::vector<std::string_view> others;
  for (const auto& topic : *topics)
    if (topic.name != name) others.push_back(topic.name);
  const auto guess = nearest(name, others);
  return guess.empty() ? "" : "; did you mean " + guess + "?";
}

} // namespace

client::result<client::topic_info> find_topic_to_write(program::console& term, const client::cluster& cluster,
                                                       const client::producer& producer,
                                                       const std::string& name, bool create,
                                                       const std::map<std::string, std::string>& needed) {
  auto topic = cluster.topic(name);
  if (topic || topic.error().code != ec::unknown_topic) return topic;
  if (!create && !needed.empty()) {
    client::error why{ec::unknown_topic, topic.error().message + suggest_topic(cluster, name)};
    why.hint = "--create creates it with the index that these flags need";
    return why;
  }
  if (!create) {
    topic = producer.topic(name);
    if (topic)
      term.warn("topic " + name + " did not exist, and the cluster has created it"
                + suggest_topic(cluster, name));
    return topic;
  }
  auto created = create_topic(term, cluster, {name, {}, {}, needed});
  // Another client has created it in the meantime.
  if (!created && created.error().code == ec::topic_exists) return cluster.topic(name);
  return created;
}

client::result<void> check_not_mirror(const client::topic_info& topic) {
  if (!topic.mirror || !topic.restoring) return {};
  client::error why{ec::topic_restoring,
                    "topic " + pessoa::quoted(topic.name) + " is a mirror, and takes no records"};
  why.hint = "write to its source, or make it writable with 'pessoa mirror promote'";
  return why;
}

} // namespace pessoa::cli

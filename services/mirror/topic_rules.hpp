// Which of the source's topics are copied, how a copy names its source, and which settings it takes. Pure.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/mirror/source/source_cluster.hpp"

namespace pessoa::mirror {

struct topic_selection {
  std::vector<std::string> patterns; // none: all topics
  bool without_schemas = false;

  // The schema store comes with any pattern, so that records can be decoded. The topics that a provider keeps for running the
  // source come only with a pattern that does not begin with `*`.
  [[nodiscard]] bool has(const std::string& name) const;
  [[nodiscard]] bool has(const source_topic& topic) const { return !topic.is_internal && has(topic.name); }
};

// The copy's restore_source. Its upper half is of the cluster alone, so that a copy is known when its topic is gone.
[[nodiscard]] uint64_t mirror_fingerprint(const std::string& cluster_id, const topic_id& topic);
[[nodiscard]] bool mirrors_cluster(const client::topic_info& copy, const std::string& cluster_id);
// False if the source had no topic ids when the copy was created. Then only records tell a topic from a later one of its name.
[[nodiscard]] bool knows_source_topic_id(const client::topic_info& copy, const std::string& cluster_id);
[[nodiscard]] bool have_same_source(const client::topic_info& copy, const client::topic_info& other);

// Why `copy` cannot follow the source's topic of its name. Errors: unknown_topic if that was deleted, or created again; the
// topic's own.
client::result<void> check_same_topic(const client::topic_info& copy, const std::string& cluster_id,
                                      const source_topic* found);
// Null if there is none.
[[nodiscard]] const source_topic* find_source_topic(const source_metadata& all, const std::string& name);

// The settings that follow the source, in the destination's spelling. Error: invalid_config.
client::result<std::map<std::string, std::string>>
mirrored_settings(const std::map<std::string, std::string>& source);
// Whether a copy leaves this setting out. With a delete.retention.ms of its own it would not wait for groups,
// and a destination of the last release refuses a setting that it does not know.
[[nodiscard]] bool is_left_to_default(const std::string& name, const std::string& value);
// Whether retention with these settings removes records of this age, after which a partition has `later_bytes`.
[[nodiscard]] bool are_expired(const std::map<std::string, std::string>& settings, int64_t age_ms,
                               uint64_t later_bytes);
// The groups of the stream applications, ours or Kafka's, whose repartition topic would have this name and these settings.
[[nodiscard]] std::vector<std::string>
possible_repartition_owners(const std::string& name, const std::map<std::string, std::string>& settings);
// None unless the topic is compacted.
[[nodiscard]] std::optional<int64_t> delete_retention_of(const std::map<std::string, std::string>& settings);

} // namespace pessoa::mirror

#include "protocol/metadata/topic_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/placement.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/limits.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

template <class... Ts>
error refusal(ec code, const Ts&... parts) {
  return {code, joined(parts...)};
}

result<void> check_partitions(int32_t count) {
  if (count >= 1 && count <= partitions_per_topic_max) return {};
  return refusal(ec::invalid_partitions, count, " partitions are asked for; 1 to ", partitions_per_topic_max,
                 " are allowed");
}

// The texts as they will be shown. Tools compare them with what they sent, so they stay as they were given; but
// "0050" and "50" are one value, as in Kafka, and a value of a megabyte of zeros is not kept.
result<std::map<std::string, std::string>> canonical(std::map<std::string, std::string> config) {
  constexpr size_t given_bytes_max = 64;
  PESSOA_TRY(auto parsed, topic_config::from(config));
  const auto shown = parsed.entries();
  for (auto& [key, value] : config)
    value = std::string{trim_setting(value)};
  for (const auto& key : topic_config_keys()) {
    const auto found = config.find(std::string{key.name});
    if (found == config.end()) continue;
    const bool is_number = key.kafka_type == config_type::int32 || key.kafka_type == config_type::int64;
    if (found->second.size() > given_bytes_max || (is_number && parsed.set(key.name, found->second)))
      found->second = shown.at(found->first);
  }
  return config;
}

// Earlier releases stored such topics, so a change of their other settings passes.
result<void> check_compaction_lags(const topic_config& wanted, const topic_config& before) {
  if (wanted.min_compaction_lag_ms <= wanted.max_compaction_lag_ms
      || (wanted.min_compaction_lag_ms == before.min_compaction_lag_ms
          && wanted.max_compaction_lag_ms == before.max_compaction_lag_ms))
    return {};
  return refusal(ec::invalid_config, "min.compaction.lag.ms=", wanted.min_compaction_lag_ms,
                 " is above max.compaction.lag.ms=", wanted.max_compaction_lag_ms,
                 ": lower the first or raise the second");
}

result<const topic_state*> existing(std::string_view name, const metadata_image& image) {
  if (auto* topic = image.find(name)) return topic;
  return refusal(ec::unknown_topic, "topic ", quoted(name), " does not exist");
}

// A partition begins with all its replicas in sync; those on nodes that are down leave the set in the same proposal.
void leave_out_fenced(const topic_state& topic, size_t first, const metadata_image& image,
                      metadata_records& out) {
  living_nodes living{image};
  for (size_t i = first; i < topic.partitions.size(); ++i) {
    partition_draft draft{topic, i, living};
    for (auto replica : topic.partitions[i].replicas)
      if (!living(replica)) draft.remove_from_in_sync(replica);
    if (draft.changed()) out.push_back(draft.record());
  }
}

void append_first_states(topic_state& topic, const std::vector<partition_assignment>& placed) {
  for (auto& assignment : placed)
    topic.partitions.push_back(first_state(assignment, topic.settings));
}

} // namespace

result<metadata_records> create_topic(const create_topic_request& request, const metadata_image& image,
                                      random_source& random) {
  PESSOA_CHECK(check_topic_name(request.name));
  if (image.find(request.name))
    return refusal(ec::topic_exists, "topic ", quoted(request.name), " exists already");
  auto partitions = request.partitions == -1 ? 1 : request.partitions;
  PESSOA_CHECK(check_partitions(partitions));

  if (image.nodes().empty()) return error{ec::not_enough_replicas, "no node is registered yet"};
  auto most = static_cast<int64_t>(image.nodes().size());
  int64_t replicas =
      request.replicas == -1 ? std::min<int64_t>(replicas_wanted_default, most) : request.replicas;
  if (replicas < 1) {
    return refusal(ec::invalid_replication_factor, replicas, " replicas are asked for; at least 1 is needed");
  }
  if (replicas > most) {
    return refusal(ec::invalid_replication_factor, replicas, " replicas are asked for, and the cluster has ",
                   most, most == 1 ? " node" : " nodes");
  }
  PESSOA_TRY(auto config, canonical(request.config));
  PESSOA_CHECK(check_settings_readable(config, {}, image));

  topic_state topic;
  do {
    topic.id = topic_id{draw_uuid(random)};
  } while (image.find(topic.id));
  topic.wanted_replicas = request.replicas == -1 ? replicas_wanted_default : static_cast<int16_t>(replicas);
  PESSOA_TRY(topic.settings, topic_config::from(config));
  PESSOA_CHECK(check_compaction_lags(topic.settings, {}));
  PESSOA_TRY(auto placed, place(image, static_cast<size_t>(replicas), static_cast<size_t>(partitions),
                                random.below(image.nodes().size())));
  append_first_states(topic, placed);
  metadata_records out{
      topic_created{topic.id, request.name, topic.wanted_replicas, std::move(config), std::move(placed)}};
  leave_out_fenced(topic, 0, image, out);
  return out;
}

result<metadata_records> alter_topic(const alter_topic_request& request, const metadata_image& image) {
  PESSOA_TRY(auto* topic, existing(request.name, image));
  metadata_records out;

  auto config = request.replaces_config ? std::map<std::string, std::string>{} : topic->config;
  for (auto& [key, value] : request.config) {
    if (!value.empty()) {
      config[key] = value;
    } else {
      if (!is_setting_name(key)) PESSOA_CHECK(topic_config{}.set(key, value)); // says which is nearest
      config.erase(key);
    }
  }
  PESSOA_TRY(config, canonical(std::move(config)));
  PESSOA_CHECK(check_settings_readable(config, topic->config, image));
  PESSOA_TRY(auto settings, topic_config::from(config));
  PESSOA_CHECK(check_compaction_lags(settings, topic->settings));
  if (config != topic->config) out.push_back(topic_config_changed{topic->id, std::move(config)});
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    auto& partition = topic->partitions[i];
    auto count = effective_min_in_sync(settings, partition.replicas.size());
    if (settings.min_insync_replicas == topic->settings.min_insync_replicas || count == partition.min_in_sync)
      continue;
    partition_draft draft{*topic, i, living_nodes{image}};
    draft.set_min_in_sync(count);
    out.push_back(draft.record());
  }

  if (request.partitions != -1) {
    PESSOA_CHECK(check_partitions(request.partitions));
    auto have = topic->partitions.size(), want = static_cast<size_t>(request.partitions);
    if (want < have) {
      return refusal(ec::invalid_partitions, "topic ", quoted(topic->name), " has ", have,
                     " partitions, more than the ", want, " asked for");
    }
    if (want > have && is_internal_topic(topic->name)) // a group's place follows from their number
      return refusal(ec::invalid_partitions, "the partitions of ", topic->name,
                     " cannot be added to: consumer groups would lose their offsets");
    if (want > have) {
      auto replicas = std::min(static_cast<size_t>(topic->wanted_replicas), image.nodes().size());
      PESSOA_TRY(auto placed, place(image, replicas, want - have, have, topic->partitions));
      topic_state larger{topic->id, {}, topic->wanted_replicas, {}, settings, topic->partitions};
      append_first_states(larger, placed);
      out.push_back(partitions_added{topic->id, std::move(placed)});
      leave_out_fenced(larger, have, image, out);
    }
  }
  return out;
}

result<metadata_records> delete_topic(std::string_view name, const metadata_image& image) {
  PESSOA_TRY(auto* topic, existing(name, image));
  return metadata_records{topic_deleted{topic->id}};
}

result<metadata_records> delete_topic(const topic_id& id, const metadata_image& image) {
  if (image.find(id) == nullptr) return refusal(ec::unknown_topic_id, "there is no topic with the id ", id);
  return metadata_records{topic_deleted{id}};
}

} // namespace pessoa::protocol

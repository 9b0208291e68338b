#include "protocol/metadata/topic_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "protocol/metadata/index_rules.hpp"
#include "protocol/metadata/placement.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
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

// Older nodes stop at a setting that they do not know.
result<void> check_setting_levels(const std::map<std::string, std::string>& config,
                                  const metadata_image& image) {
  for (const auto& key : topic_config_keys())
    if (key.level > image.feature_level() && config.contains(std::string{key.name}))
      return check_level(key.level, joined(key.name, " can be set"), image);
  return {};
}

// Earlier releases stored such topics, so a change of their other settings passes.
result<void> check_compaction_lags(const topic_config& wanted, const topic_config& before) {
  if (!wanted.has_contrary_lags()
      || (wanted.min_compaction_lag_ms == before.min_compaction_lag_ms
          && wanted.max_compaction_lag_ms == before.max_compaction_lag_ms))
    return {};
  return refusal(ec::invalid_config, "min.compaction.lag.ms=", wanted.min_compaction_lag_ms,
                 " is above max.compaction.lag.ms=", wanted.max_compaction_lag_ms,
                 ": lower the first or raise the second");
}

// Earlier releases stored these settings, so they may stay as they are.
result<void> check_always_synced(std::string_view topic, const std::map<std::string, std::string>& wanted,
                                 const std::map<std::string, std::string>& before) {
  for (const auto& [key, value] : wanted) {
    const auto stored = before.find(key);
    if (is_internal_topic(topic) && key.starts_with("flush.")
        && (stored == before.end() || stored->second != value))
      return refusal(ec::invalid_config, key, " cannot be set: ", topic,
                     " always syncs before it acknowledges");
  }
  return {};
}

// The store's readers need every record, in one order.
result<void> check_schema_store(std::string_view topic, int32_t partitions,
                                const std::map<std::string, std::string>& config) {
  if (topic != schemas_topic) return {};
  if (partitions > 1)
    return refusal(ec::invalid_partitions, topic, " has one partition, which orders the changes of schemas");
  for (const auto& [key, value] : config) {
    const auto fixed = schemas_topic_config().find(key);
    if (fixed != schemas_topic_config().end() && fixed->second != value)
      return refusal(ec::invalid_config, key, " of ", topic, " is always ", fixed->second,
                     ", so that no schema is lost");
    if (!value.empty() && (key == key_guard_setting || key == value_guard_setting))
      return refusal(ec::invalid_config, key, " cannot be set: the records of ", topic,
                     " have no schema ids");
  }
  return {};
}

// Registries update a guard side by side, and the request of a slow one may come last.
void keep_newer_guards(std::map<std::string, std::string>& config, const topic_config& wanted,
                       const topic_config& present) {
  const auto keep = [&](std::string_view setting, const auto& wanted_guard, const auto& present_guard) {
    if (wanted_guard && present_guard && wanted_guard->revision < present_guard->revision)
      config[std::string{setting}] = present_guard->text();
  };
  keep(key_guard_setting, wanted.key_guard, present.key_guard);
  keep(value_guard_setting, wanted.value_guard, present.value_guard);
}

result<const topic_state*> existing(std::string_view name, const metadata_image& image) {
  if (auto* topic = image.find(name)) return topic;
  return refusal(ec::unknown_topic, "topic ", pessoa::quoted(name), " does not exist");
}

// The lost cluster may have had more leaders after its last upload, and its clients remember them.
leader_epoch last_epoch_of_lost_cluster(const archive_origin& origin) {
  if (origin.partitions.empty()) return no_epoch;
  return std::ranges::max(origin.partitions, {}, &partition_origin::writer_epoch).writer_epoch
         + unrecorded_epochs_max;
}

// A partition begins with all its replicas in sync; those on nodes that are down leave the set in the same proposal.
// Its epoch begins above those of deleted topics of the same name, because librdkafka ignores a leader with a lower epoch than
// it has seen under that name, also when the topic's id has changed.
void adjust_new_partitions(const topic_state& topic, size_t first, bool pinned, const metadata_image& image,
                           metadata_records& out) {
  living_nodes living{image};
  const auto last_epoch =
      std::max(image.last_epoch_of_deleted(topic.name), last_epoch_of_lost_cluster(topic.restore.archived));
  for (size_t i = first; i < topic.partitions.size(); ++i) {
    partition_draft draft{topic, i, living};
    for (auto replica : topic.partitions[i].replicas)
      if (!living(replica)) draft.remove_from_in_sync(replica);
    if (!living(topic.partitions[i].leader)) draft.elect_any();
    draft.raise_epoch_above(last_epoch);
    draft.set_pinned(pinned);
    if (draft.changed()) out.push_back(draft.record());
  }
}

result<void> check_replication_factor(int64_t replicas, const metadata_image& image) {
  if (replicas < 1)
    return refusal(ec::invalid_replication_factor, replicas, " replicas are asked for; at least 1 is needed");
  auto most = static_cast<int64_t>(staying_nodes(image));
  if (replicas > most)
    return refusal(ec::invalid_replication_factor, replicas, " replicas are asked for, and the cluster has ",
                   most, most == 1 ? " node" : " nodes");
  if (replicas > static_cast<int64_t>(replicas_per_partition_max))
    return refusal(ec::invalid_replication_factor, replicas, " replicas are asked for; at most ",
                   replicas_per_partition_max, " are allowed");
  return {};
}

// The operator's assignment if there is one, else the controller's.
result<std::vector<partition_assignment>> assign(const std::vector<partition_assignment>& chosen,
                                                 const metadata_image& image, const topic_config& settings,
                                                 size_t replicas, size_t count, size_t turn,
                                                 const std::vector<partition_state>& existing) {
  if (chosen.empty()) return place(image, settings, replicas, count, turn, existing);
  if (chosen.size() != count)
    return refusal(ec::invalid_replica_assignment, chosen.size(), " partitions are assigned, and ", count,
                   " are new");
  PESSOA_CHECK(check_assignment(chosen, image));
  return chosen;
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
    return refusal(ec::topic_exists, "topic ", pessoa::quoted(request.name), " exists already");
  const auto& chosen = request.assignment;
  auto partitions = request.partitions == -1 ? 1 : request.partitions;
  if (!chosen.empty()) partitions = static_cast<int32_t>(chosen.size());
  PESSOA_CHECK(check_partitions(partitions));

  if (image.nodes().empty()) return error{ec::not_enough_replicas, "no node is registered yet"};
  auto most = static_cast<int64_t>(staying_nodes(image));
  int64_t replicas =
      request.replicas == -1 ? std::min<int64_t>(replicas_wanted_default, most) : request.replicas;
  if (chosen.empty()) PESSOA_CHECK(check_replication_factor(replicas, image));
  PESSOA_TRY(auto config, canonical(request.config));
  PESSOA_CHECK(check_setting_levels(config, image));
  PESSOA_CHECK(check_schema_store(request.name, partitions, config));
  PESSOA_CHECK(prepare_index_settings(request.name, config, request.restore_source != 0, image));

  topic_state topic;
  topic.name = request.name;
  topic.id = request.id;
  while (topic.id.is_nil() || image.find(topic.id))
    topic.id = topic_id{draw_uuid(random)};
  topic.restore.archived = request.archived;
  topic.wanted_replicas = request.replicas == -1 ? replicas_wanted_default : static_cast<int16_t>(replicas);
  PESSOA_TRY(topic.settings, topic_config::from(config));
  PESSOA_CHECK(check_compaction_lags(topic.settings, {}));
  PESSOA_CHECK(check_always_synced(request.name, config, {}));
  PESSOA_TRY(auto placed, assign(chosen, image, topic.settings, static_cast<size_t>(replicas),
                                 static_cast<size_t>(partitions), random.below(image.nodes().size()), {}));
  if (!chosen.empty()) topic.wanted_replicas = static_cast<int16_t>(chosen.front().replicas.size());
  append_first_states(topic, placed);
  metadata_records out{
      topic_created{topic.id, request.name, topic.wanted_replicas, std::move(config), std::move(placed)}};
  if (request.committed_only && image.feature_level() >= level_with_safe_defaults
      && !is_internal_topic(request.name) && request.name != schemas_topic)
    out.emplace_back(ownership_changed{topic.id, {.committed_only = true}});
  adjust_new_partitions(topic, 0, !chosen.empty(), image, out);
  return out;
}

result<metadata_records> alter_topic(const alter_topic_request& request, const metadata_image& image,
                                     timestamp wall) {
  PESSOA_TRY(auto* topic, existing(request.name, image));
  metadata_records out;

  auto config = request.replaces_config ? std::map<std::string, std::string>{} : topic->config;
  // Guards change by themselves, so no declared set of settings can have them.
  for (const auto& [key, value] : topic->config)
    if (key == key_guard_setting || key == value_guard_setting) config[key] = value;
  for (auto& [key, value] : request.config) {
    if (!value.empty()) {
      config[key] = value;
    } else {
      if (!is_setting_name(key)) PESSOA_CHECK(topic_config{}.set(key, value)); // says which is nearest
      config.erase(key);
    }
  }
  PESSOA_TRY(config, canonical(std::move(config)));
  PESSOA_CHECK(check_setting_levels(config, image));
  PESSOA_TRY(auto settings, topic_config::from(config));
  PESSOA_CHECK(check_compaction_lags(settings, topic->settings));
  PESSOA_CHECK(check_always_synced(topic->name, config, topic->config));
  PESSOA_CHECK(check_schema_store(topic->name, request.partitions, config));
  PESSOA_CHECK(prepare_index_settings(*topic, config, request, image, wall));
  keep_newer_guards(config, settings, topic->settings);
  if (config != topic->config) out.push_back(topic_config_changed{topic->id, std::move(config)});
  const bool resizes = request.replicas != -1;
  if (resizes) PESSOA_CHECK(check_replication_factor(request.replicas, image));
  const auto wanted_replicas = resizes ? static_cast<int16_t>(request.replicas) : topic->wanted_replicas;
  if (wanted_replicas != topic->wanted_replicas)
    out.push_back(topic_replicas_changed{topic->id, wanted_replicas});
  const bool min_changes = settings.min_insync_replicas != topic->settings.min_insync_replicas;
  for (size_t i = 0; (min_changes || resizes) && i < topic->partitions.size(); ++i) {
    auto& partition = topic->partitions[i];
    partition_draft draft{*topic, i, living_nodes{image}};
    auto count = effective_min_in_sync(settings, partition.replicas.size());
    if (min_changes && count != partition.min_in_sync) draft.set_min_in_sync(count);
    if (resizes) draft.set_pinned(false);
    if (resizes && partition.reason == move_reason::request) draft.cancel_move();
    if (draft.changed()) out.push_back(draft.record());
  }

  if (request.partitions != -1) {
    PESSOA_CHECK(check_partitions(request.partitions));
    auto have = topic->partitions.size(), want = static_cast<size_t>(request.partitions);
    if (want < have) {
      return refusal(ec::invalid_partitions, "topic ", pessoa::quoted(topic->name), " has ", have,
                     " partitions, more than the ", want, " asked for");
    }
    if (want > have && is_internal_topic(topic->name)) // a group's place follows from their number
      return refusal(ec::invalid_partitions, "the partitions of ", topic->name, " cannot be added to: ",
                     topic->name == offsets_topic ? "consumer groups would lose their offsets"
                                                  : "transactions would lose their coordinators");
    if (want > have) {
      auto replicas = std::min(static_cast<size_t>(wanted_replicas), staying_nodes(image));
      PESSOA_TRY(auto placed,
                 assign(request.assignment, image, settings, replicas, want - have, have, topic->partitions));
      topic_state larger{topic->id, topic->name, topic->wanted_replicas, {}, settings, topic->partitions};
      append_first_states(larger, placed);
      out.push_back(partitions_added{topic->id, std::move(placed)});
      adjust_new_partitions(larger, have, !request.assignment.empty(), image, out);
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

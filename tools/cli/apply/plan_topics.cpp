// Plans topics, and finds the changes that can delete records or move keys.
#include "schema/base/joined.hpp"
#include "schema/default_retention.hpp"
#include "schema/index_settings.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/setting_units.hpp"
#include "schema/table_growth.hpp"
#include "tools/cli/apply/planner.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

std::string count_of(int64_t count, std::string_view noun) {
  return joined(count, ' ', noun, count == 1 ? "" : "s");
}

// Settings of a newer node are left out.
topic_config parse_known_settings(const setting_map& config) {
  topic_config out;
  for (const auto& [key, value] : config)
    (void)set_kafka_setting(out, key, value);
  return out;
}

// Guards follow their subjects, and a file cannot have Kafka's settings without effect.
bool is_set_by_file(const std::string& key) {
  return key != key_guard_setting && key != value_guard_setting && key != keys_unchecked_setting
         && std::ranges::count(topic_config_keys(), key, &topic_config_key::name) > 0;
}

bool is_lower_limit(int64_t after, int64_t before) { return after >= 0 && (before < 0 || after < before); }

std::vector<std::string> risks_of_settings(const topic_config& before, const topic_config& after) {
  std::vector<std::string> out;
  if (after.removes()
      && (is_lower_limit(after.retention_ms, before.removes() ? before.retention_ms : -1)
          || is_lower_limit(after.retention_bytes, before.removes() ? before.retention_bytes : -1)))
    out.emplace_back("older records are deleted");
  if (!after.compacts()) return out;
  if (!before.compacts())
    out.emplace_back("compaction deletes all but the newest record of each key");
  else if (after.min_compaction_lag_ms < before.min_compaction_lag_ms
           || after.delete_retention_ms < before.delete_retention_ms)
    out.emplace_back("compaction deletes records sooner");
  return out;
}

void check_capacity(planner& p, const std::string& name, const wanted_topic& topic,
                    std::optional<int32_t> replicas, const setting_map& config) {
  if (replicas > p.found.nodes)
    p.out.mistakes.push_back({topic.lines.of("replicas"),
                              joined("topic ", name, " asks for ", count_of(*replicas, "replica"),
                                     ", and the cluster has ", count_of(p.found.nodes, "node"),
                                     ": lower the number, or leave it out to get up to 3 as nodes join"),
                              true});
  for (const auto& [key, value] : config)
    if (asks_for_bucket(key, value) && !p.found.has_bucket)
      p.refuse(topic.lines.of(key), joined("topic ", name, ": ", key,
                                           " needs nodes that were started with --bucket: leave it out"));
}

void check_index(planner& p, const std::string& name, const wanted_topic& topic, const setting_map& present,
                 bool adds_partitions) {
  const auto wanted = parse_known_settings(topic.config);
  auto checked = check_index_change(name, parse_known_settings(present), wanted, adds_partitions);
  if (checked) checked = check_index_settings(name, topic.config, wanted);
  if (checked) checked = check_keys_can_expire(parse_known_settings(present), wanted);
  if (!checked) p.refuse(topic.lines.first, checked.error().message);
}

void plan_new_topic(planner& p, const std::string& name, const wanted_topic& topic) {
  check_capacity(p, name, topic, topic.replicas, topic.config);
  check_index(p, name, topic, {}, false);
  change next{verb::create,
              {kinds::topic, name},
              client::new_topic{name, topic.partitions, topic.replicas, topic.config, true}};
  if (topic.partitions) next.details.push_back(count_of(*topic.partitions, "partition"));
  if (topic.replicas) next.details.push_back(count_of(*topic.replicas, "replica"));
  for (const auto& [key, value] : topic.config)
    next.details.push_back(key + '=' + setting_with_unit(key, value));
  if (const auto kept = p.found.default_retention_ms; kept >= 0 && lacks_retention(name, topic.config))
    next.details.push_back("the nodes' default of retention.ms="
                           + setting_with_unit(retention_setting, std::to_string(kept)));
  p.out.changes.push_back(std::move(next));
}

void compare_settings(const setting_map& chosen, const setting_map& wanted, client::topic_change& request,
                      change& next) {
  const auto before = parse_known_settings(chosen), after = parse_known_settings(wanted);
  auto old_values = before.entries(), new_values = after.entries();
  // The codec is stored, but is not a part of the settings in force.
  for (const auto& [values, given] : {std::pair{&old_values, &chosen}, {&new_values, &wanted}})
    if (const auto codec = given->find("compression.type"); codec != given->end())
      (*values)[codec->first] = codec->second;
  for (const auto& [key, value] : new_values) {
    const bool is_same = value == old_values.at(key);
    if (!is_set_by_file(key) || (is_same && chosen.contains(key) == wanted.contains(key))) continue;
    request.config[key] = value_in(wanted, key);
    const auto shown = [&key = key](const std::string& text) {
      return text.empty() ? "''" : setting_with_unit(key, text);
    };
    next.details.push_back(joined(key, is_same ? "" : " from " + shown(old_values.at(key)), " to ",
                                  wanted.contains(key) ? "" : "the default of ", shown(value)));
  }
  std::ranges::move(risks_of_settings(before, after), std::back_inserter(next.risks));
  if (before.compacts() && after.compacts() && !chosen.contains("delete.retention.ms")
      && wanted.contains("delete.retention.ms"))
    next.risks.emplace_back("tombstones no longer wait for groups");
}

// A node writes its default into a new topic, and -1 during an upgrade, which also writes a week without effect into
// compacted topics. None of these differs from a file without retention.ms.
setting_map with_written_retention(const planner& p, const std::string& name, setting_map wanted) {
  const auto& chosen = p.found.chosen_configs.at(name);
  const auto written = chosen.find(std::string{retention_setting});
  if (written == chosen.end()) return wanted;
  const auto unremarkable =
      lacks_retention(name, wanted) ? p.found.default_retention_ms : former_retention_ms;
  if (written->second == "-1" || written->second == std::to_string(unremarkable))
    wanted.insert(*written); // unless the file has its own
  return wanted;
}

void plan_present_topic(planner& p, const client::topic_info& present, const wanted_topic& topic) {
  const auto& name = present.name;
  client::topic_change request{name, {}, {}};
  change next{verb::alter, {kinds::topic, name}, request};
  const auto partitions = static_cast<int32_t>(present.partitions.size());
  if (topic.partitions && *topic.partitions < partitions)
    p.refuse(topic.lines.of("partitions"),
             joined("topic ", name, " has ", partitions, " partitions, and their number cannot fall: write ",
                    partitions));
  if (topic.partitions > partitions) {
    request.partitions = topic.partitions;
    next.details.push_back(joined("partitions from ", partitions, " to ", *topic.partitions));
    next.risks.emplace_back("some keys move to other partitions");
  }
  if (topic.replicas && *topic.replicas != present.wanted_replicas) {
    request.replicas = topic.replicas;
    next.details.push_back(joined("replicas from ", present.wanted_replicas, " to ", *topic.replicas));
    if (std::ranges::any_of(present.partitions,
                            [&](const auto& each) { return std::ssize(each.replicas) > *topic.replicas; }))
      next.risks.emplace_back("copies of the records are deleted");
  }
  compare_settings(p.found.chosen_configs.at(name), with_written_retention(p, name, topic.config), request,
                   next);
  if (next.details.empty()) return;
  if (present.restoring && (request.partitions || !request.config.empty()))
    p.refuse(topic.lines.first,
             joined("topic ", name, " differs from the file, and ",
                    present.mirror
                        ? "is a mirror, which follows its source: leave it out until 'pessoa mirror promote'"
                        : "is being restored: let 'pessoa restore' finish"));
  check_capacity(p, name, topic, request.replicas, request.config);
  check_index(p, name, topic, present.config, request.partitions.has_value());
  if (request.partitions && p.found.topics_with_records.contains(name)
      && grows_only_while_empty(name, parse_known_settings(topic.config),
                                [&p](const std::string& other) { return p.found.topics.contains(other); }))
    p.refuse(topic.lines.of("partitions"), table_cannot_grow(name, *request.partitions).message);
  next.how = std::move(request);
  p.out.changes.push_back(std::move(next));
}

} // namespace

std::optional<topic_config> planner::future_config(const std::string& topic) const {
  if (const auto listed = wanted.topics.find(topic); listed != wanted.topics.end())
    return parse_known_settings(listed->second.config);
  const auto present = found.topics.find(topic);
  if (present == found.topics.end() || pruned_topics.contains(topic)) return std::nullopt;
  return parse_known_settings(present->second.config);
}

void plan_topics(planner& p) {
  identity_map ids;
  for (const auto& [name, topic] : p.found.topics)
    ids[name] = {topic.id, false};
  p.pruned_topics = p.settle(kinds::topic, names_in(p.wanted.topics), ids);
  for (const auto& name : p.pruned_topics)
    p.removals.push_back(
        {verb::remove, {kinds::topic, name}, topic_removal{}, {}, {"its records are deleted"}});
  for (const auto& [name, topic] : p.wanted.topics) {
    if (const auto present = p.found.topics.find(name); present != p.found.topics.end())
      plan_present_topic(p, present->second, topic);
    else
      plan_new_topic(p, name, topic);
  }
}

} // namespace pessoa::cli::apply

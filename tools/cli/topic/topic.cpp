// pessoa topic: its commands, and the code that they share.
#include "tools/cli/topic/topic.hpp"

#include "schema/kafka_topic_config.hpp"
#include "schema/setting_units.hpp"
#include "tools/cli/command/command.hpp"

namespace pessoa::cli {

void add_topic_name(program::command app, std::string& target) {
  app.add_parsed(
         "TOPIC,--topic", target,
         [](const std::string& text) -> result<std::string> {
           PESSOA_CHECK(check_topic_name(text));
           return text;
         },
         "The topic")
      .required();
}

void add_topic_config(program::command app, std::map<std::string, std::string>& target, bool empty_resets) {
  std::string about = "KEY=VALUE of the topic's settings; may be repeated";
  if (empty_resets) about += "; an empty value restores the default";
  app.add_each_taken(
      "-c,--topic-config,--config",
      [&target, empty_resets](const std::string& entry) -> result<void> {
        auto equals = entry.find('=');
        if (equals == std::string::npos || equals == 0)
          return error{ec::invalid_argument, pessoa::quoted(entry) + " is not KEY=VALUE"};
        auto key = entry.substr(0, equals);
        if (key == "replication.factor")
          return error{ec::invalid_argument,
                       "replication.factor is not a setting here; give the number with -r (--replicas)"};
        PESSOA_TRY(auto value, setting_without_unit(key, entry.substr(equals + 1)));
        // Checked here with the table that the node uses, so that a slip costs no round trip.
        topic_config scratch;
        bool reset = empty_resets && value.empty();
        auto current = scratch.entries();
        PESSOA_CHECK(scratch.set(key, reset && current.count(key) != 0 ? current[key] : value));
        target[key] = value;
        return {};
      },
      about);
}

void add_partitioner(program::command app, std::optional<key_partitioner>& target) {
  app.add_parsed(
      "--partitioner", target,
      [](const std::string& text) -> result<key_partitioner> {
        if (const auto known = partitioner_named(text)) return *known;
        return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of murmur2, crc32, fnv1a"};
      },
      "Hash keys as Java (murmur2), librdkafka (crc32) or Sarama (fnv1a) does, whatever the topic's keys "
      "fit");
}

std::string settings_footer() {
  std::string out = "Settings:\n";
  for (auto& key : topic_config_keys()) {
    std::string name{key.name};
    name.resize(std::max<size_t>(name.size() + 1, 34), ' ');
    out += "  " + name + std::string{key.about} + " (" + std::string{key.type} + ")\n";
  }
  return out
         + "Values in ms take the units ms, s, m, h and d; those in bytes take kB, MB, GB, TB, KiB, MiB, GiB "
           "and TiB.\n"
           "Example: -c retention.ms=7d -c segment.bytes=256MiB -c retention.bytes=unlimited";
}

void tell_of_late_syncs(program::console& term, const client::topic_info& topic) {
  topic_config settings;
  for (auto& [key, value] : topic.config)
    (void)settings.set(key, value); // of a newer node: not ours to judge
  if (!settings.syncs_later()) return;
  term.say("acknowledged means in the memory of each in-sync replica, and on disk "
           + std::to_string(settings.flush_ms)
           + " ms later: a power failure may lose such records (flush.messages, flush.ms)");
}

void warn_of_missing_bucket(program::console& term, const std::map<std::string, std::string>& given,
                            const client::topic_info& topic) {
  const auto policy = topic.config.find("cleanup.policy");
  const bool compacts = policy != topic.config.end() && policy->second.find("compact") != std::string::npos;
  for (const auto& [key, value] : given) {
    if (!is_bucket_setting(key) || value.empty()) continue;
    if (!topic.config.contains(key))
      term.warn(key + " is stored, but has no effect until the nodes are started with --bucket");
    else if (compacts)
      term.warn(
          key
          + " is stored, but a compacted topic is not uploaded to the bucket: save it with 'pessoa backup'");
  }
}

void add_topic(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("topic", "Create, list, describe, alter, copy, move and delete topics");
  app.require_subcommand();
  add_topic_create(app, inv);
  add_topic_list(app, inv);
  add_topic_describe(app, inv);
  add_topic_columns(app, inv);
  add_topic_alter(app, inv);
  add_topic_copy(app, inv);
  add_topic_owner(app, inv);
  add_topic_isolation(app, inv);
  add_topic_move(app, inv);
  add_topic_elect(app, inv);
  add_topic_accept_loss(app, inv);
  add_topic_compact(app, inv);
  add_topic_truncate(app, inv);
  add_topic_delete(app, inv);
  add_produce(app, inv);
  add_consume(app, inv);
}

} // namespace pessoa::cli

#include "protocol/metadata/compaction_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::protocol {

result<void> check_can_be_compacted(const std::string& topic, const topic_config& settings,
                                    const restore_mark& restore) {
  if (const auto* internal = find_internal_topic(topic))
    return error{ec::invalid_config,
                 joined("topic ", pessoa::quoted(topic), " is internal, and cannot be compacted: the ",
                        internal->owner, " remove its outdated records themselves")};
  if (topic == schemas_topic)
    return error{ec::invalid_config,
                 joined("topic ", pessoa::quoted(topic),
                        " cannot be compacted: the schema registry needs all its records")};
  if (!settings.compacts())
    return error{
        ec::invalid_config,
        joined("topic ", pessoa::quoted(topic),
               " is not compacted, so no record replaces another: to erase a record, copy the others "
               "into a new topic and delete this one; to keep only the newest record of each key, run ",
               cited(command_for("topic alter", topic, "-c cleanup.policy=compact")))};
  if (restore.refuses_consumers())
    return error{ec::topic_restoring, joined("topic ", pessoa::quoted(topic), " is being restored")};
  return {};
}

result<metadata_records> request_compaction(const compaction_requested& wanted, const metadata_image& image) {
  PESSOA_CHECK(check_level(level_with_safe_defaults, "a topic can be compacted on request", image));
  const auto* topic = image.find(wanted.topic);
  if (topic == nullptr) return error{ec::unknown_topic_id, joined("there is no topic ", wanted.topic)};
  PESSOA_CHECK(check_can_be_compacted(topic->name, topic->settings, topic->restore));
  // Targets that were collected before the present request could lie below its own, for which somebody waits.
  if (wanted.request.number() != topic->settings.compaction.number() + 1
      || wanted.request.targets().size() != topic->partitions.size())
    return error{ec::overloaded, joined("topic ", pessoa::quoted(topic->name), " has changed meanwhile")};
  return metadata_records{wanted};
}

} // namespace pessoa::protocol

#include "protocol/metadata/index_rules.hpp"

#include "schema/feature_level.hpp"
#include "schema/index_settings.hpp"

namespace pessoa::protocol {

namespace {

const std::string unchecked_key{keys_unchecked_setting};

// The leader may be down, or fail before it has removed the expired records, so its successor has to learn of them.
std::optional<ended_lifetime> ended_by_change(const topic_state& topic, const topic_config& wanted,
                                              timestamp wall) {
  const auto earlier = ended_lifetime::in(topic.config);
  const auto before = key_lifetime_ms(topic.settings), after = key_lifetime_ms(wanted);
  if (before < 0 || before >= wall.value() || (after >= 0 && after <= before)) return earlier;
  const ended_lifetime ended{before, wall};
  return earlier && earlier->cutoff(wall) > ended.cutoff(wall) ? earlier : ended;
}

} // namespace

result<void> prepare_index_settings(std::string_view name, topic_settings_text& config, bool has_records,
                                    const metadata_image& image) {
  config.erase(unchecked_key);
  config.erase(std::string{ended_lifetime_setting});
  PESSOA_TRY(const auto wanted, topic_config::from(config));
  PESSOA_CHECK(check_index_settings(name, config, wanted));
  if (!has_records) PESSOA_CHECK(check_keys_can_expire({}, wanted));
  if (wanted.index_keys && has_records) config[unchecked_key] = std::to_string(image.last().value());
  return {};
}

result<void> prepare_index_settings(const topic_state& topic, topic_settings_text& config,
                                    const alter_topic_request& request, const metadata_image& image,
                                    timestamp wall) {
  config.erase(unchecked_key);
  config.erase(std::string{ended_lifetime_setting});
  PESSOA_TRY(const auto wanted, topic_config::from(config));
  const auto& present = topic.settings;
  const bool adds_partitions = request.partitions > std::ssize(topic.partitions);
  // A mirror has to follow its source. Its keys are checked again, so lookups fail rather than miss one.
  const bool follows_source = topic.restore.mirror && topic.restore.running;
  PESSOA_CHECK(check_index_change(topic.name, present, wanted, adds_partitions && !follows_source));
  PESSOA_CHECK(check_index_settings(topic.name, config, wanted));
  if (!follows_source) PESSOA_CHECK(check_keys_can_expire(present, wanted));
  if (const auto ended = ended_by_change(topic, wanted, wall);
      ended && image.feature_level() >= level_with_safe_defaults)
    ended->store(config);
  if (!wanted.index_keys) return {};
  auto since = present.index_keys && !adds_partitions ? present.index_keys_unchecked : image.last().value();
  const auto checked = request.config.find(unchecked_key);
  if (present.index_keys && !topic.restore.running && checked != request.config.end()
      && checked->second == std::to_string(since))
    since = -1;
  if (since >= 0) config[unchecked_key] = std::to_string(since);
  return {};
}

} // namespace pessoa::protocol

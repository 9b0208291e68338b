#include "schema/kafka_topic_config.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/index_settings.hpp"
#include "schema/limits.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <optional>

namespace pessoa {

namespace {

constexpr size_t ignored_value_bytes_max = INT16_MAX; // Kafka's limit

// About files, about throttles, and about software that does not exist here. Tools send some of them by default.
using k = config_type;
constexpr ignored_config_key ignored_keys[] = {
    {"compression.gzip.level", k::int32},
    {"compression.lz4.level", k::int32},
    {"compression.zstd.level", k::int32},
    {"errors.deadletterqueue.group.enable", k::boolean},
    {"file.delete.delay.ms", k::int64},
    {"follower.replication.throttled.replicas", k::list},
    {"index.interval.bytes", k::int32},
    {"leader.replication.throttled.replicas", k::list},
    {"max.decompressed.message.bytes", k::int64},
    {"message.downconversion.enable", k::boolean},
    {"message.format.version", k::string},
    {"message.timestamp.difference.max.ms", k::int64, "9223372036854775807"},
    {"remote.copy.lag.bytes", k::int64},
    {"remote.copy.lag.ms", k::int64},
    {"remote.log.copy.disable", k::boolean},
    {"remote.log.delete.on.disable", k::boolean},
    {"segment.index.bytes", k::int32},
};

std::optional<int64_t> whole_number(std::string_view text) {
  int64_t number = 0;
  const auto* end = text.data() + text.size();
  const auto [stopped, problem] = std::from_chars(text.data(), end, number);
  if (problem != std::errc{} || stopped != end) return std::nullopt;
  return number;
}

// Kafka reads booleans in any case.
std::string normalized(config_type type, std::string_view value) {
  return type == config_type::boolean ? lower_case(value) : std::string{value};
}

result<setting_kind> check_ignored(const ignored_config_key& key, std::string_view given) {
  const auto refuse = [&](std::string_view why) {
    return error{ec::invalid_config, joined(key.name, '=', pessoa::quoted(given), " is not ", why)};
  };
  const auto value = normalized(key.type, given);
  if (value.size() > ignored_value_bytes_max) return refuse("shorter than 32 KiB");
  if ((key.type == k::int32 || key.type == k::int64) && !whole_number(value)) return refuse("a whole number");
  if (key.type == k::boolean && value != "true" && value != "false") return refuse("true or false");
  if (!key.only.empty() && value != key.only) return refuse(joined("supported: only ", key.only, " is"));
  return setting_kind::no_effect;
}

// Returns whether the value lies in a part of Kafka's range that topic_config::set() refuses.
bool set_beyond_range(topic_config& config, std::string_view name, std::string_view value) {
  if (name == "cleanup.policy" && value.empty()) {
    config.cleanup = cleanup_policy::none;
    return true;
  }
  const auto number = whole_number(value);
  if (!number) return false;
  const bool is_size = *number >= 0 && *number <= INT32_MAX;
  if (name == "max.message.bytes" && is_size)
    config.max_message_bytes = std::min(*number, static_cast<int64_t>(message_bytes_max));
  else if (name == "min.insync.replicas" && is_size)
    config.min_insync_replicas = static_cast<int32_t>(std::min<int64_t>(*number, INT16_MAX));
  else if (name == "retention.bytes" && *number < 0)
    config.retention_bytes = -1;
  else if (name == "local.retention.bytes") // below -2; earlier releases stored any number
    config.local_retention_bytes = -1;
  else if (name == "local.retention.ms")
    config.local_retention_ms = -1;
  else
    return false;
  return true;
}

const topic_config_key* find_native_key(std::string_view name) {
  const auto& keys = topic_config_keys();
  const auto found = std::ranges::find(keys, name, &topic_config_key::name);
  return found != keys.end() ? &*found : nullptr;
}

} // namespace

const ignored_config_key* find_ignored_config_key(std::string_view name) {
  const auto* found = std::ranges::find(ignored_keys, name, &ignored_config_key::name);
  return found != std::end(ignored_keys) ? found : nullptr;
}

bool is_setting_name(std::string_view name) {
  return find_native_key(name) != nullptr || find_ignored_config_key(name) != nullptr;
}

bool is_bucket_setting(std::string_view name) {
  return name == remote_storage_setting || name == "local.retention.bytes" || name == "local.retention.ms";
}

bool asks_for_bucket(std::string_view name, std::string_view value) {
  return name == remote_storage_setting && lower_case(trim_setting(value)) == "true";
}

result<setting_kind> set_kafka_setting(topic_config& config, std::string_view name, std::string_view value) {
  value = trim_setting(value);
  if (name == ended_lifetime_setting) return setting_kind::no_effect;
  if (const auto* ignored = find_ignored_config_key(name)) return check_ignored(*ignored, value);
  const auto native = config.set(name, value);
  const auto* key = find_native_key(name);
  if (key == nullptr) return native.error();
  const auto spelled = normalized(key->kafka_type, value);
  if (std::ranges::find(key->ignored, spelled) != key->ignored.end()) return setting_kind::no_effect;
  if (native) return setting_kind::native;
  if (config.set(name, spelled) || set_beyond_range(config, name, value)) return setting_kind::mapped;
  if (key->kafka_type == k::boolean)
    return check_ignored({key->name, k::boolean}, value); // it is neither value
  return native.error();
}

result<setting_kind> classify_setting(std::string_view name, std::string_view value) {
  topic_config scratch;
  return set_kafka_setting(scratch, name, value);
}

std::string_view trim_setting(std::string_view text) {
  while (!text.empty() && static_cast<uint8_t>(text.front()) <= ' ')
    text.remove_prefix(1);
  while (!text.empty() && static_cast<uint8_t>(text.back()) <= ' ')
    text.remove_suffix(1);
  return text;
}

} // namespace pessoa

// The topic settings that Kafka accepts beyond those of topic_config::set(): wider ranges, other spellings, and
// settings that have no effect here. Kafka's clients may store them, and get them back as they gave them.
#pragma once

#include "schema/topic_config.hpp"

namespace pessoa {

// A setting that has no effect here, whatever its value.
struct ignored_config_key {
  std::string_view name;
  config_type type;
  std::string_view only{}; // the one value that loses nothing; empty: all
};
// Null for all other names.
[[nodiscard]] const ignored_config_key* find_ignored_config_key(std::string_view name);
// Whether topics have a setting of this name, with or without effect.
[[nodiscard]] bool is_setting_name(std::string_view name);

inline constexpr std::string_view remote_storage_setting = "remote.storage.enable";
// Whether the setting has an effect only with a bucket.
[[nodiscard]] bool is_bucket_setting(std::string_view name);
// Whether this value cannot be accepted without one.
[[nodiscard]] bool asks_for_bucket(std::string_view name, std::string_view value);

enum class setting_kind : uint8_t {
  native,    // topic_config::set() takes it
  mapped,    // it counts as the nearest value that is implemented
  no_effect, // it changes nothing
};
// Applies a value that Kafka accepts. Errors: invalid_config.
result<setting_kind> set_kafka_setting(topic_config& config, std::string_view name, std::string_view value);
// The same for a value on its own.
result<setting_kind> classify_setting(std::string_view name, std::string_view value);

// Without the white space and control characters around it, as Kafka reads a value.
[[nodiscard]] std::string_view trim_setting(std::string_view text);

} // namespace pessoa

// The settings that a topic with an index may have, and the changes that it may get.
#pragma once

#include "schema/ids.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <optional>

namespace pessoa {

// The age from which lookups take a record for absent; -1: none.
[[nodiscard]] inline int64_t key_lifetime_ms(const topic_config& config) {
  return config.index_keys && config.removes() ? config.retention_ms : -1;
}

// Only the controller writes it among a topic's stored settings, and no client is shown it.
inline constexpr std::string_view ended_lifetime_setting = "index.keys.expired";

// A lifetime that a longer one has replaced. The records that it had ended by then stay absent.
struct ended_lifetime {
  int64_t ms = 0;
  timestamp replaced{0};

  // Records that were appended before this time have expired. A clock that is behind `replaced` ends no record early.
  [[nodiscard]] timestamp cutoff(timestamp wall) const { return std::min(wall, replaced) - ms; }

  [[nodiscard]] static std::optional<ended_lifetime> in(const std::map<std::string, std::string>& stored);
  void store(std::map<std::string, std::string>& stored) const;
};

// `wanted` is the parsed `config`. Error: invalid_config.
result<void> check_index_settings(std::string_view name, const std::map<std::string, std::string>& config,
                                  const topic_config& wanted);
// Earlier releases stored topics that it refuses, so those may stay as they are. Error: invalid_config.
result<void> check_keys_can_expire(const topic_config& present, const topic_config& wanted);
// Error also: invalid_partitions.
result<void> check_index_change(std::string_view name, const topic_config& present,
                                const topic_config& wanted, bool adds_partitions);

} // namespace pessoa

// The settings that a topic with an index may have, and the changes that it may get.
#pragma once

#include "schema/topic_config.hpp"

namespace pessoa {

// `wanted` is the parsed `config`. Error: invalid_config.
result<void> check_index_settings(std::string_view name, const std::map<std::string, std::string>& config,
                                  const topic_config& wanted);
// Error also: invalid_partitions.
result<void> check_index_change(std::string_view name, const topic_config& present,
                                const topic_config& wanted, bool adds_partitions);

} // namespace pessoa

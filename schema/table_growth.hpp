// When a topic with records may not gain partitions. Pure. docs/internals/protocols/key-placement.md
#pragma once

#include "schema/topic_config.hpp"

#include <functional>

namespace pessoa {

// The keys of APP.STORE.changelog lie in the partition of their task, whatever their hash, and tasks use the same keys.
[[nodiscard]] bool is_workers_changelog(std::string_view topic,
                                        const std::function<bool(const std::string&)>& topic_exists);

// `wanted`: its settings after the change. False also where another rule refuses the partitions.
[[nodiscard]] bool grows_only_while_empty(std::string_view topic, const topic_config& wanted,
                                          const std::function<bool(const std::string&)>& topic_exists);

[[nodiscard]] error table_cannot_grow(std::string_view topic, int32_t partitions);

} // namespace pessoa

// Committed offsets that are no reader's position.
#pragma once

#include <string_view>

namespace pessoa {

// A source connector's offsets in its own state topic only prove that it owns a task. It does not consume that topic.
[[nodiscard]] constexpr bool proves_only_ownership(std::string_view group, std::string_view topic) {
  return topic == group && topic.starts_with("connect.");
}

} // namespace pessoa

// Committed offsets that are no reader's position.
#pragma once

#include <string_view>

namespace pessoa {

// Behind a view's name, that of its state topic.
inline constexpr std::string_view view_state_suffix = ".view.changelog";

// The offsets of a source connector or a view in its own state topic only prove that it owns a task. It does not consume that topic.
[[nodiscard]] constexpr bool proves_only_ownership(std::string_view group, std::string_view topic) {
  if (!topic.starts_with(group)) return false;
  return topic == group ? topic.starts_with("connect.") : topic.substr(group.size()) == view_state_suffix;
}

} // namespace pessoa

// Notes that a worker commits with an offset, in its metadata. `pessoa group seek` drops them.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::client {

// `label` has the form " name=", and `text` no space. The first word tells the node that the offset is a native client's.
inline void append_offset_note(std::string& metadata, std::string_view label, std::string_view text) {
  metadata.append(metadata.empty() ? "pessoa" : "").append(label).append(text);
}

// Empty if there is none.
inline std::string_view find_offset_note(std::string_view metadata, std::string_view label) {
  const auto at = metadata.find(label);
  if (at == std::string_view::npos) return {};
  metadata.remove_prefix(at + label.size());
  return metadata.substr(0, metadata.find(' '));
}

} // namespace pessoa::client

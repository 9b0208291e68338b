// The rows that await a refresh, noted in the metadata of a task's offset. The offset alone would show no lag.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa::streams {

inline constexpr std::string_view backlog_label = " backlog=";

// The first word of the metadata tells the node that the offset is a native client's.
inline void append_backlog(std::string& metadata, uint64_t backlog) {
  if (backlog == 0) return;
  metadata.append(metadata.empty() ? "pessoa" : "").append(backlog_label).append(std::to_string(backlog));
}

inline uint32_t backlog_in(std::string_view metadata) {
  uint32_t backlog = 0;
  if (const auto at = metadata.find(backlog_label); at != std::string_view::npos)
    std::from_chars(metadata.data() + at + backlog_label.size(), metadata.data() + metadata.size(), backlog);
  return backlog;
}

} // namespace pessoa::streams

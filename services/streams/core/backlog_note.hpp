// The rows that await a refresh, noted in the metadata of a task's offset. The offset alone would show no lag.
#pragma once

#include "client/core/offset_notes.hpp"

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa::streams {

inline constexpr std::string_view backlog_label = " backlog=";

inline void append_backlog(std::string& metadata, uint64_t backlog) {
  if (backlog > 0) client::append_offset_note(metadata, backlog_label, std::to_string(backlog));
}

inline uint32_t backlog_in(std::string_view metadata) {
  const auto note = client::find_offset_note(metadata, backlog_label);
  uint32_t backlog = 0;
  std::from_chars(note.begin(), note.end(), backlog);
  return backlog;
}

} // namespace pessoa::streams

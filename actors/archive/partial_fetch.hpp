// A fetch whose caller passes on only a part of a large batch, and then fetches the batch again for the next part.
#pragma once

#include "actors/client_requests.hpp"

#include <memory>

namespace pessoa::actors {

// The end of the part, in bytes from the batch's beginning. It travels with the command, as its deleter.
struct fetched_part {
  size_t end = 0;

  void operator()(fetch_command* command) const { std::default_delete<fetch_command>{}(command); }
};

inline std::shared_ptr<fetch_command> make_partial_fetch(size_t part_end) {
  return {std::make_unique<fetch_command>().release(), fetched_part{part_end}};
}

inline bool needs_more_parts(const std::shared_ptr<fetch_command>& command, const fetched& answer) {
  const auto* part = std::get_deleter<fetched_part>(command);
  return part != nullptr && part->end < answer.batches.size();
}

} // namespace pessoa::actors

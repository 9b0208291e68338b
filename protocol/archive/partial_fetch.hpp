// A fetch whose caller passes on only a part of a large batch, and then fetches the batch again for the next part.
#pragma once

#include <cstddef>
#include <memory>

namespace pessoa::protocol {

// The end of the part, in bytes from the batch's beginning. It travels with the command, as its deleter.
struct fetched_part {
  size_t end = 0;

  template <class Command>
  void operator()(Command* command) const {
    std::default_delete<Command>{}(command);
  }
};

template <class Command>
std::shared_ptr<Command> make_partial_fetch(size_t part_end) {
  return {std::make_unique<Command>().release(), fetched_part{part_end}};
}

template <class Command>
bool needs_more_parts(const std::shared_ptr<Command>& command, size_t batch_bytes) {
  const auto* part = std::get_deleter<fetched_part>(command);
  return part != nullptr && part->end < batch_bytes;
}

} // namespace pessoa::protocol

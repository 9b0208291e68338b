// When a partition's objects are read to find damage: each once in a period, evenly spread over it.
//
// An object's turn follows from the wall clock and its place on the path. So a new leader goes on where the last one was, and
// nothing has to be stored.
#pragma once

#include "protocol/archive/object_path.hpp"

namespace pessoa::protocol {

class scrub_schedule {
public:
  struct turn {
    std::optional<object_number> object; // nullopt: none is due
    timestamp ask_again;                 // then
  };

  // `shift` is any number, by which the periods of partitions differ. Requires: period_ms > 0.
  scrub_schedule(int64_t period_ms, uint64_t shift)
      : period_ms_(period_ms), shift_ms_(static_cast<int64_t>(shift % static_cast<uint64_t>(period_ms))) {}

  turn next(const object_path& path, timestamp wall);
  void was_read(object_number object) { last_read_ = object; }

private:
  [[nodiscard]] int64_t due_at(int64_t index, const object_path& path) const;

  int64_t period_ms_, shift_ms_;
  std::optional<int64_t> round_began_ = {}; // in shifted time
  object_number last_read_ = -1;            // in this round
};

} // namespace pessoa::protocol

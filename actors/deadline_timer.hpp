// Wakes an actor with a tick_atom at its earliest deadline.
//
// A delayed message cannot be cancelled, so the timer remembers the ticks that are pending and requests another one only
// for an earlier deadline. After every tick the actor checks its deadlines and schedules the next one.
#pragma once

#include "actors/interfaces.hpp"
#include "schema/seams/clock.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace pessoa::actors {

class deadline_timer {
public:
  // Does nothing without a deadline.
  template <class Self>
  void schedule(Self* self, std::optional<instant> due, const clock& time) {
    if (!due || (!pending_.empty() && *pending_.begin() <= *due)) return;
    pending_.insert(*due);
    self->delayed_send(self, std::max<duration>(*due - time.now(), duration{0}), tick_atom::value);
  }

  // Call for every tick. Ticks arrive in the order of their deadlines.
  void fired() {
    if (!pending_.empty()) pending_.erase(pending_.begin());
  }

private:
  std::set<instant> pending_;
};

} // namespace pessoa::actors

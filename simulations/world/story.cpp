#include "simulations/world/story.hpp"

#include "schema/base/joined.hpp"

#include <iomanip>

namespace pessoa::sim {

void story_log::add(world_time now, actors::node_event event, node_id recorded_by) {
  if (is_from_metadata(event.kind) && !records_.emplace(event.index, event.kind, event.node).second) return;
  if (event.kind == actors::event_kind::first_ack) first_acks_[partition_name(event)] = lines_.size();
  lines_.push_back({now, false, {}, std::move(event), recorded_by});
}

void story_log::acknowledged(world_time now, const std::string& partition, world_time pause) {
  constexpr world_time long_pause = second;
  auto first = first_acks_.extract(partition);
  if (!first && pause < long_pause) return;
  auto text = joined(partition, " takes writes again, after ", std::fixed, std::setprecision(2),
                     static_cast<double>(pause) / second, " s");
  if (first)
    lines_[first.mapped()].text = std::move(text);
  else
    add(now, std::move(text), false);
}

} // namespace pessoa::sim

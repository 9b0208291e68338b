#include "testkit/story_lines.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::testkit {

namespace {

bool concerns_programs(const actors::node_event& event) {
  using enum actors::event_kind;
  constexpr actors::event_kind internal[] = {link_up, link_down, first_ack, registered, out_of_sync, in_sync};
  return std::ranges::count(internal, event.kind) == 0 && !event.topic.starts_with("__");
}

} // namespace

std::string seconds_text(sim::world_time time) {
  return fmt::format("{:.3f}", static_cast<double>(time) / sim::second);
}

std::string story_text(const sim::story_log& story, sim::world_time began) {
  std::string text;
  for (const auto& line : story.lines()) {
    if (line.at < began || (line.event && !concerns_programs(*line.event))) continue;
    text += fmt::format("{:>10}  {}\n", seconds_text(line.at - began),
                        line.event ? describe(*line.event, line.recorded_by) : line.text);
  }
  return text;
}

} // namespace pessoa::testkit

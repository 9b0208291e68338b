#include "client/sought_epochs.hpp"

#include "client/cluster_state.hpp"
#include "client/rpc/place_questions.hpp"

namespace pessoa::client {

void add_epochs(const cluster& of, std::vector<sought_offset>& wanted) {
  std::vector<sought_offset*> asked;
  std::vector<place_question> questions;
  topic_info topic;
  for (auto& each : wanted) {
    if (topic.name != each.at.topic) {
      auto found = of.topic(each.at.topic);
      if (!found) return;
      topic = std::move(*found);
    }
    const auto index = static_cast<size_t>(each.at.partition);
    if (index >= topic.partitions.size() || topic.partitions[index].leader < 0
        || (topic.restoring && !topic.mirror))
      continue;
    asked.push_back(&each);
    questions.push_back({each.at, at_end{}});
  }
  if (questions.empty()) return;
  const auto ends = of.internals()->wait<std::vector<place_found>>(
      [questions](engine& core) { return find_places(core, questions); });
  for (size_t i = 0; ends && i < asked.size(); ++i)
    if (const auto& end = (*ends)[i]; asked[i]->offset <= end.offset) asked[i]->epoch = end.epoch;
}

} // namespace pessoa::client

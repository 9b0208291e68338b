#include "simulations/workload/group_history.hpp"

#include <algorithm>

namespace pessoa::sim {

void group_history::fail(const char* check, const std::string& who, const place& at,
                         const std::string& what) {
  world_.fail(check, who + ", " + at.topic + "[" + std::to_string(at.partition) + "]: " + what);
}

void group_history::given(const std::string& member, int32_t generation, const place& at) {
  auto& owner = partitions_[at].owners.try_emplace(generation, member).first->second;
  if (owner != member && !excused(at))
    fail(one_reader, member, at,
         "it is given that in generation " + std::to_string(generation) + ", in which " + owner + " has it");
}

bool group_history::given_to_another(const std::string& member, int32_t generation, const place& at) const {
  auto found = partitions_.find(at);
  if (found == partitions_.end()) return false;
  auto owner = found->second.owners.find(generation);
  return owner != found->second.owners.end() && owner->second != member;
}

void group_history::processed(const place& at, int64_t offset) {
  auto& p = partitions_[at];
  if (offset >= p.whole) p.ahead.insert(offset);
  p.whole = std::max(p.whole, history_.removed_below(at));
  while (!p.ahead.empty() && *p.ahead.begin() <= p.whole) {
    p.whole = std::max(p.whole, *p.ahead.begin() + 1);
    p.ahead.erase(p.ahead.begin());
  }
}

group_history::commit group_history::sent(const std::string& by, const place& at, int64_t offset) {
  auto& p = partitions_[at];
  p.sent.insert(offset);
  return {by, at, offset, p.acknowledged};
}

void group_history::acknowledged(const commit& what) {
  auto& p = partitions_[what.at];
  if (excused(what.at)) return;
  world_.tracing().mix(static_cast<uint64_t>(what.offset));
  if (what.offset < what.after)
    return fail(offsets_stay, what.by, what.at,
                "its commit of offset " + std::to_string(what.offset) + " was taken, after one of "
                    + std::to_string(what.after) + " had been acknowledged");
  if (what.offset > std::max(p.whole, history_.removed_below(what.at)))
    return fail(nothing_skipped, what.by, what.at,
                "offset " + std::to_string(what.offset)
                    + " is committed, and nobody has processed the record at " + std::to_string(p.whole));
  p.acknowledged = std::max(p.acknowledged, what.offset);
}

int64_t group_history::acknowledged_end(const place& at) const {
  auto found = partitions_.find(at);
  return found == partitions_.end() ? -1 : found->second.acknowledged;
}

void group_history::told(const std::string& who, const place& at, int64_t offset, int64_t after) {
  if (excused(at)) return;
  world_.tracing().mix(static_cast<uint64_t>(offset));
  if (offset < after)
    return fail(offsets_stay, who, at,
                "it is told that the group stands at " + std::to_string(offset) + ", after a commit of "
                    + std::to_string(after) + " had been acknowledged");
  auto& p = partitions_[at];
  if (offset >= 0 && p.sent.count(offset) == 0)
    fail(offsets_stay, who, at,
         "it is told that the group stands at " + std::to_string(offset) + ", which nobody has committed");
  p.acknowledged = std::max(p.acknowledged, offset); // what one has been told holds for all
}

std::optional<std::string> group_history::behind(const std::vector<std::string>& topics) const {
  for (auto& at : history_.places()) {
    if (excused(at) || std::find(topics.begin(), topics.end(), at.topic) == topics.end()) continue;
    auto stands = acknowledged_end(at), end = history_.known_end(at);
    if (stands < end)
      return "the group has committed offset " + std::to_string(stands) + " of " + at.topic + "["
             + std::to_string(at.partition) + "], which ends at " + std::to_string(end);
  }
  return std::nullopt;
}

} // namespace pessoa::sim

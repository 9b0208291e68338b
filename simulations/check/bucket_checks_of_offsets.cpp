// Saved offsets are never ahead of the uploads. A member commits an offset only after its partition has reached it, so all
// that was committed anywhere before that moment may be its results.
#include "simulations/check/bucket_checks.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "protocol/archive/catalog_format.hpp"
#include "schema/base/joined.hpp"
#include "simulations/workload/group_churn.hpp"

#include <algorithm>
#include <iterator>

namespace pessoa::sim {

void bucket_checks::note_growth(const partition_key& key, offset high_watermark, const node_place& on) {
  auto& known = partitions_[key];
  if (known.growth.empty() || known.growth.back().high_watermark < high_watermark)
    known.growth.push_back({++growth_steps_, high_watermark});
  if (on.environment() == nullptr) return;
  const auto routes = on.environment()->routes->load();
  if (const auto* topic = routes->find(key.topic); topic != nullptr && !topic->config.uploads())
    known.was_local = true;
}

void bucket_checks::look_at_offsets(const bucket_change& change) {
  // Other workloads commit numbers that they have not read.
  const auto reading_group = group_churn_options{}.group;
  const auto saved = protocol::decode_saved_groups(change.content);
  if (!saved) return;
  uint64_t step = 0; // the latest that one of the new offsets has followed
  for (const auto& one : saved->offsets) {
    const bool is_new = sent_offsets_.emplace(one.group, one.partition, one.next).second;
    const auto input = partitions_.find(one.partition);
    if (!is_new || input == partitions_.end() || one.next <= offset{0} || one.group != reading_group)
      continue;
    const auto& growth = input->second.growth;
    const auto reached = std::partition_point(
        growth.begin(), growth.end(), [&](const growth_step& at) { return at.high_watermark < one.next; });
    if (reached != growth.end()) step = std::max(step, reached->step);
  }
  if (returns_ > 0) return;
  for (const auto& node : world_.nodes())
    if (node.on().address() == change.sender && node.environment() != nullptr)
      require_uploads(*node.environment()->routes->load(), step, change);
}

void bucket_checks::require_uploads(const actors::routing_snapshot& routes, uint64_t step,
                                    const bucket_change& change) {
  for (const auto& [key, known] : partitions_) {
    const auto* topic = routes.find(key.topic);
    if (topic == nullptr || !topic->config.uploads() || known.was_local || !has_topic_(key.topic)
        || is_damaged_(key) || has_lost_records(known))
      continue;
    const auto later = std::partition_point(known.growth.begin(), known.growth.end(),
                                            [step](const growth_step& at) { return at.step <= step; });
    if (later == known.growth.begin()) continue;
    const auto needed = std::prev(later)->high_watermark;
    const auto uploaded = known.objects.empty() ? offset{0} : known.objects.rbegin()->second.header.end;
    if (std::max(uploaded, known.passed) < needed)
      return world_.fail(offsets, joined(change.sender, " writes ", change.key, " with offsets from after ",
                                         to_string(key), " had reached ", needed, ", and the bucket ends at ",
                                         uploaded));
  }
}

} // namespace pessoa::sim

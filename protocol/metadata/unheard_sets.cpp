#include "protocol/metadata/unheard_sets.hpp"

#include "protocol/metadata/partition_deltas.hpp"
#include "protocol/metadata/partition_draft.hpp"

#include <algorithm>

namespace pessoa::protocol {

metadata_records empty_unheard_sets(node_id node, const metadata_image& image,
                                    const std::set<node_id>& heard) {
  const auto living = living_nodes{image, &heard}.without(node);
  partitions_changed all;
  for (const auto& [id, topic] : image.topics())
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& now = topic.partitions[i];
      if (now.isr.size() < 2 || !contains(now.isr, node) || std::ranges::any_of(now.isr, living)) continue;
      partition_draft draft{topic, i, living};
      draft.set_in_sync({});
      draft.elect_any();
      all.entries.push_back({{id, partition_id{static_cast<int32_t>(i)}}, delta_between(now, draft.state())});
    }
  return all.entries.empty() ? metadata_records{} : metadata_records{std::move(all)};
}

} // namespace pessoa::protocol

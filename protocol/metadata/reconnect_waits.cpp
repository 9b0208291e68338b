#include "protocol/metadata/reconnect_waits.hpp"

#include <algorithm>

namespace pessoa::protocol {

void reconnect_waits::entry::note_failure(instant now) {
  if (failures == 0 || now - failed_at > series_gap_max)
    failures = 1;
  else if (now - failed_at >= series_gap_min)
    ++failures;
  failed_at = now;
  if (failures > 1) wait_end = now + (failures == 2 ? second_wait : later_wait);
}

void reconnect_waits::look(const metadata_image& image, instant now) {
  std::erase_if(nodes_, [&](const auto& known) { return image.find_node(known.first) == nullptr; });
  for (const auto& [id, node] : image.nodes()) {
    auto& known = nodes_[id];
    if (known.up && !node.left && (node.fenced || node.life != known.life)) known.note_failure(now);
    known.life = node.life;
    known.up = !node.fenced;
  }
}

std::vector<node_id> reconnect_waits::waiting(instant now) const {
  std::vector<node_id> out;
  for (const auto& [id, known] : nodes_)
    if (known.failures > 1 && now < known.wait_end) out.push_back(id);
  std::ranges::stable_sort(out, {}, [this](node_id node) { return nodes_.at(node).wait_end; });
  return out;
}

} // namespace pessoa::protocol

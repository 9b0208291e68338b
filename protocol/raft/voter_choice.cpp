#include "protocol/raft/voter_choice.hpp"

#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/raft/quorum.hpp"

#include <tuple>

namespace pessoa::protocol {

void complete_from(const metadata_image& image, voter_candidates& candidates) {
  size_t remaining = 0; // lost nodes aside
  for (const auto& [id, node] : image.nodes()) {
    const bool released = node.marks.leaving && image.load(id).replicas == 0;
    if (node.marks.leaving) candidates.leaving.insert(id);
    if (released) candidates.released.insert(id);
    if (!released && !node.marks.lost) ++remaining;
    if (!node.registration.rack.empty()) candidates.racks[id] = node.registration.rack;
  }
  if (remaining < 5) candidates.voters_max = 3;
  if (!candidates.released.empty() && image.nodes().size() - candidates.released.size() < 3)
    candidates.voters_max = 1;
  std::ranges::stable_sort(candidates.ready, {}, [&](const voter& who) {
    const auto& node = *image.find_node(who.node);
    auto is_replaced = [&](auto& other) { return other.second.marks.lost && replaces(node, other.second); };
    return std::pair{std::ranges::none_of(image.nodes(), is_replaced), node.marks.drained};
  });
}

std::optional<std::vector<voter>> better_voters(const std::vector<voter>& now,
                                                const voter_candidates& candidates) {
  auto is_leaving = [&](const voter& who) { return candidates.leaving.contains(who.node); };
  const auto staying =
      candidates.ready.size() - static_cast<size_t>(std::ranges::count_if(candidates.ready, is_leaving));
  size_t wanted = staying >= 7 ? 5 : staying >= 3 ? 3 : 1;
  // A node that is down for a while does not cost the others their safety.
  wanted = std::min(std::max(wanted, now.size()), candidates.voters_max);
  auto ready = [&](const voter& who) {
    return std::find_if(candidates.ready.begin(), candidates.ready.end(),
                        [&](const voter& one) { return is_meant(who, one); });
  };
  std::vector<voter> next;
  // Takes from `pool` until there are enough: the living first, and of those one from the emptiest rack.
  auto fill = [&](std::vector<voter> pool) {
    std::erase_if(pool,
                  [&](const voter& who) { return std::ranges::count(next, who.node, &voter::node) > 0; });
    auto rank = [&](const voter& who) {
      auto neighbours = std::ranges::count_if(next, [&](const voter& other) {
        auto own = candidates.racks.find(who.node), its = candidates.racks.find(other.node);
        return own != candidates.racks.end() && its != candidates.racks.end() && own->second == its->second;
      });
      return std::tuple{ready(who) == candidates.ready.end(), is_leaving(who), neighbours};
    };
    while (next.size() < wanted && !pool.empty()) {
      auto best = std::ranges::min_element(pool, {}, rank);
      // With its directory, if the log does not say that yet.
      next.push_back(ready(*best) == candidates.ready.end() ? *best : *ready(*best));
      pool.erase(best);
    }
  };
  auto kept = now, newcomers = candidates.ready;
  std::erase_if(kept, [&](const voter& who) {
    return contains(candidates.gone, who) || candidates.released.contains(who.node);
  });
  std::erase_if(newcomers, is_leaving);
  fill(std::move(kept));
  fill(std::move(newcomers));
  // Those that should go are replaced as far as others are ready; the rest of them stay, so that the number is odd.
  fill(now);
  if (next.size() != wanted) return std::nullopt;
  auto stays = [&](const voter& who) { return contains(now, who); };
  if (next.size() == now.size() && std::all_of(next.begin(), next.end(), stays)) return std::nullopt;
  auto lives = [&](const voter& who) { return ready(who) != candidates.ready.end(); };
  if (!is_majority(now, lives) || !is_majority(next, lives)) return std::nullopt;
  std::sort(next.begin(), next.end());
  return next;
}

} // namespace pessoa::protocol

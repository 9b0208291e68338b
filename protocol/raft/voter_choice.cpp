#include "protocol/raft/voter_choice.hpp"

#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/raft/quorum.hpp"

#include <tuple>

namespace pessoa::protocol {

namespace {

// A node without a rack is one of its own.
ptrdiff_t voters_beside(const voter& who, const std::vector<voter>& voters,
                        const voter_candidates& candidates) {
  const auto own = candidates.racks.find(who.node);
  if (own == candidates.racks.end()) return 0;
  return std::ranges::count_if(voters, [&](const voter& other) {
    const auto its = candidates.racks.find(other.node);
    return other.node != who.node && its != candidates.racks.end() && its->second == own->second;
  });
}

// Nodes join site by site, and a lost site's vote has gone elsewhere when it returns.
void spread_over_racks(std::vector<voter>& voters, std::vector<voter> newcomers,
                       const voter_candidates& candidates) {
  std::erase_if(newcomers,
                [&](const voter& who) { return std::ranges::count(voters, who.node, &voter::node) > 0; });
  if (newcomers.empty()) return;
  const auto beside = [&](const voter& who) { return voters_beside(who, voters, candidates); };
  const auto from = std::ranges::max_element(voters, {}, [&](const voter& who) {
    return std::tuple{beside(who), who.node != candidates.controller, !contains(candidates.ready, who)};
  });
  const auto to = std::ranges::min(newcomers, {}, beside);
  if (beside(to) < beside(*from)) *from = to;
}

// Three voters can be in three racks, but five need a third one in some rack.
bool has_racks_for_three_only(const metadata_image& image) {
  std::map<std::string, size_t> sizes;
  size_t places = 0;
  for (const auto& [id, node] : image.nodes()) {
    if (node.marks.lost || node.marks.leaving) continue;
    const auto& rack = node.registration.rack;
    const auto size = rack.empty() ? 1 : ++sizes[rack];
    if (size <= 2) ++places;
  }
  return sizes.size() >= 3 && places < 5;
}

} // namespace

void complete_from(const metadata_image& image, voter_candidates& candidates) {
  size_t remaining = 0; // lost nodes aside
  for (const auto& [id, node] : image.nodes()) {
    const bool released = node.marks.leaving && image.load(id).replicas == 0;
    if (node.marks.leaving) candidates.leaving.insert(id);
    if (released) candidates.released.insert(id);
    if (!released && !node.marks.lost) ++remaining;
    if (!node.registration.rack.empty()) candidates.racks[id] = node.registration.rack;
  }
  if (remaining < 5 || has_racks_for_three_only(image)) candidates.voters_max = 3;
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
      return std::tuple{ready(who) == candidates.ready.end(), is_leaving(who),
                        voters_beside(who, next, candidates)};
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
  fill(newcomers);
  // Those that should go are replaced as far as others are ready; the rest of them stay, so that the number is odd.
  fill(now);
  if (next.size() != wanted) return std::nullopt;
  auto stays = [&](const voter& who) { return contains(now, who); };
  auto is_unchanged = [&] { return next.size() == now.size() && std::ranges::all_of(next, stays); };
  if (is_unchanged()) spread_over_racks(next, std::move(newcomers), candidates);
  if (is_unchanged()) return std::nullopt;
  auto lives = [&](const voter& who) { return ready(who) != candidates.ready.end(); };
  if (!is_majority(now, lives) || !is_majority(next, lives)) return std::nullopt;
  std::sort(next.begin(), next.end());
  return next;
}

} // namespace pessoa::protocol

#include "protocol/metadata/placement.hpp"

#include "protocol/metadata/leader_rack.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::protocol {

namespace {

struct place_for_replicas {
  node_id node;
  bool living = false;
  bool drained = false;
  bool in_leader_rack = false;
  size_t rack = 0;                       // a node without a rack is one of its own
  size_t leads = 0, holds = 0;           // of all topics
  size_t leads_here = 0, holds_here = 0; // of this topic
  // By leader: how often this node is the next in line, and how often a follower. So a lost node's load falls
  // on all others.
  std::vector<size_t> next_after, follows;
};

class layout {
public:
  layout(const metadata_image& image, const leader_rack_nodes& leading,
         const std::vector<partition_state>& existing, size_t turn) {
    std::map<std::string, size_t> racks;
    for (auto& [id, node] : image.nodes()) {
      if (node.marks.leaving) continue;
      auto& name = node.registration.rack;
      auto rack = name.empty() ? image.nodes().size() + places_.size()
                               : racks.emplace(name, racks.size()).first->second;
      auto load = image.load(id);
      places_.push_back({id,
                         !node.fenced,
                         node.marks.drained,
                         leading.has(id),
                         rack,
                         load.leaders,
                         load.replicas,
                         0,
                         0,
                         {},
                         {}});
    }
    std::rotate(places_.begin(), places_.begin() + static_cast<ptrdiff_t>(turn % places_.size()),
                places_.end());
    for (auto& place : places_) {
      place.next_after.resize(places_.size());
      place.follows.resize(places_.size());
    }
    for (auto& partition : existing) {
      for (auto& place : places_) {
        place.leads_here += partition.leader == place.node;
        place.holds_here += contains(partition.replicas, place.node);
      }
    }
  }

  [[nodiscard]] bool anybody() const {
    return std::any_of(places_.begin(), places_.end(), [](auto& place) { return place.living; });
  }

  partition_assignment next(size_t replicas) {
    auto leader = best([](const place_for_replicas& place) {
      return std::tuple{!place.living,    place.drained, !place.in_leader_rack,
                        place.leads_here, place.leads,   place.holds};
    });
    std::vector<size_t> chosen{leader};
    ++places_[leader].leads;
    ++places_[leader].leads_here;
    while (chosen.size() < replicas) {
      chosen.push_back(best([&](const place_for_replicas& place) {
        bool taken = false, same_rack = false;
        for (auto other : chosen) {
          taken = taken || places_[other].node == place.node;
          same_rack = same_rack || places_[other].rack == place.rack;
        }
        auto in_line = chosen.size() == 1 ? place.next_after[leader] : 0;
        const bool opens_leader_rack = place.in_leader_rack && !same_rack;
        return std::tuple{taken,   !place.living,         !opens_leader_rack, same_rack,
                          in_line, place.follows[leader], place.holds_here,   place.holds};
      }));
      ++places_[chosen.back()].follows[leader];
      if (chosen.size() == 2) ++places_[chosen.back()].next_after[leader];
    }
    partition_assignment out;
    for (auto i : chosen) {
      ++places_[i].holds;
      ++places_[i].holds_here;
      out.replicas.push_back(places_[i].node);
    }
    return out;
  }

  // next() spreads each leader's followers, which may leave the counts uneven. This exchanges followers by the measure
  // of balance.hpp, which saves it the moves; the last of each list goes first, and racks stay as they are spread.
  void even_out(std::vector<partition_assignment>& placed) {
    for (bool improved = true; std::exchange(improved, false);)
      for (auto position = placed.front().replicas.size() - 1; position > 0 && !improved; --position)
        for (auto& partition : placed)
          if (exchange_follower(partition.replicas, position)) improved = true;
  }

private:
  place_for_replicas& place_of(node_id node) {
    return *std::ranges::find(places_, node, &place_for_replicas::node);
  }

  bool exchange_follower(std::vector<node_id>& replicas, size_t position) {
    auto& from = place_of(replicas[position]);
    auto neighbours = [&](const place_for_replicas& place) {
      return std::ranges::count_if(
          replicas, [&](node_id node) { return node != from.node && place_of(node).rack == place.rack; });
    };
    if (from.in_leader_rack && neighbours(from) == 0) return false;
    place_for_replicas* to = nullptr;
    auto counts = [](const place_for_replicas& place) { return std::pair{place.holds_here, place.holds}; };
    for (auto& place : places_) {
      const bool gains = std::pair{place.holds_here + 1, place.holds + 1} < counts(from);
      if (gains && place.living && !contains(replicas, place.node) && neighbours(place) <= neighbours(from)
          && (to == nullptr || counts(place) < counts(*to)))
        to = &place;
    }
    if (to == nullptr) return false;
    replicas[position] = to->node;
    --from.holds;
    --from.holds_here;
    ++to->holds;
    ++to->holds_here;
    return true;
  }

  template <class Rank>
  size_t best(Rank rank) const {
    size_t found = 0;
    for (size_t i = 1; i < places_.size(); ++i)
      if (rank(places_[i]) < rank(places_[found])) found = i;
    return found;
  }

  std::vector<place_for_replicas> places_;
};

// Each replica needs files, actors and memory, so the number on a node is limited.
result<void> check_room_on_nodes(const std::vector<partition_assignment>& placed,
                                 const metadata_image& image) {
  std::map<node_id, size_t> more;
  for (auto& partition : placed)
    for (auto& node : partition.replicas)
      ++more[node];
  for (auto& [node, count] : more) {
    auto there = image.load(node).replicas;
    if (there + count > partitions_per_node_max)
      return error{ec::invalid_partitions,
                   joined("node ", node, " holds ", there, " partitions, ", count,
                          " more are asked for, and ", partitions_per_node_max,
                          " are allowed: delete topics, or ask for fewer partitions")};
  }
  return {};
}

} // namespace

size_t staying_nodes(const metadata_image& image) {
  return static_cast<size_t>(
      std::ranges::count_if(image.nodes(), [](auto& entry) { return !entry.second.marks.leaving; }));
}

result<void> check_replica_list(const std::vector<node_id>& replicas, const metadata_image& image) {
  auto refuse = [](const auto&... parts) { return error{ec::invalid_replica_assignment, joined(parts...)}; };
  if (replicas.empty() || replicas.size() > replicas_per_partition_max)
    return refuse(replicas.size(), " replicas are named; 1 to ", replicas_per_partition_max, " are allowed");
  for (auto id : replicas) {
    const auto* node = image.find_node(id);
    if (node == nullptr) return refuse("the cluster has no node ", id);
    if (std::ranges::count(replicas, id) > 1) return refuse("node ", id, " is named twice");
    if (node->marks.leaving) return refuse("node ", id, " is being removed from the cluster");
  }
  return {};
}

result<void> check_assignment(const std::vector<partition_assignment>& assignment,
                              const metadata_image& image) {
  for (const auto& [replicas] : assignment) {
    PESSOA_CHECK(check_replica_list(replicas, image));
    if (replicas.size() != assignment.front().replicas.size())
      return error{ec::invalid_replica_assignment, "all partitions must get the same number of replicas"};
  }
  return check_room_on_nodes(assignment, image);
}

result<std::vector<partition_assignment>> place(const metadata_image& image, const topic_config& settings,
                                                size_t replicas, size_t count, size_t turn,
                                                const std::vector<partition_state>& existing) {
  PESSOA_ASSERT(replicas >= 1 && replicas <= staying_nodes(image), replicas, image.nodes().size());
  const leader_rack_nodes leading{image, settings};
  layout nodes{image, leading, existing, turn};
  if (!nodes.anybody()) return error{ec::not_enough_replicas, "no node is up that could lead a partition"};
  std::vector<partition_assignment> out;
  out.reserve(count);
  while (out.size() < count)
    out.push_back(nodes.next(replicas));
  if (!out.empty()) nodes.even_out(out);
  for (auto& partition : out)
    if (leading.has(partition.replicas.front())) leading.put_first(partition.replicas);
  PESSOA_CHECK(check_room_on_nodes(out, image));
  return out;
}

} // namespace pessoa::protocol

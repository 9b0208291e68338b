#include "protocol/metadata/move_planner.hpp"

#include "protocol/metadata/leader_rack.hpp"
#include "protocol/metadata/maintenance_rules.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <tuple>

namespace pessoa::protocol {

namespace {

using replica_counts = std::map<node_id, size_t>;

bool has_step(const partition_state& partition) {
  return !partition.adding.empty() || !partition.removing.empty();
}

// Chooses the targets. Running moves count as done.
class target_chooser {
public:
  target_chooser(const metadata_image& image, const living_nodes& living) : image_(image), living_(living) {
    for (const auto& [id, topic] : image.topics())
      count(topic, total_);
    for (const auto& [id, node] : image.nodes())
      if (can_receive(id)) ++receivers_;
  }

  // A cheap test that spares most partitions a draft.
  [[nodiscard]] bool may_change(const topic_state& topic, const partition_state& now) const {
    const auto wanted = static_cast<size_t>(topic.wanted_replicas);
    const bool resizes = now.replicas.size() > wanted
                         || (now.replicas.size() < wanted && count_receivers(now.replicas) < receivers_);
    return !now.target.empty() || has_step(now) || (resizes && !now.pinned) || has_departing(now.replicas);
  }

  void choose(const topic_state& topic, partition_draft& draft) {
    if (&topic != std::exchange(counted_, &topic)) {
      in_topic_.clear();
      count(topic, in_topic_);
      leading_ = {image_, topic.settings};
    }
    const auto before = final_replicas(draft.state());
    adopt_old_step(draft);
    if (is_obsolete(topic, draft.state())) draft.cancel_move();
    const auto& now = draft.state();
    auto list = final_replicas(now);
    auto reason = now.reason;
    const bool own_size = now.pinned || reason == move_reason::request;
    const auto size = own_size ? list.size() : static_cast<size_t>(topic.wanted_replicas);
    auto because = [&](move_reason cause) {
      if (reason == move_reason::none || (reason != move_reason::request && cause < reason)) reason = cause;
    };
    while (list.size() > size) {
      std::erase(list, most_dispensable(list, now));
      because(move_reason::resize);
    }
    for (auto node : std::vector{list})
      if (auto cause = replace_if_unfit(node, list, now)) because(*cause);
    while (list.size() < size && !own_size) {
      auto added = best_receiver(list, nullptr);
      if (!added) break;
      list.push_back(*added);
      because(move_reason::repair);
    }
    if (!own_size && list != final_replicas(now) && leading_.has(now.replicas.front()))
      leading_.put_first(list);
    auto cannot_come = [&](node_id node) { return departs(node) && !contains(now.replicas, node); };
    if (std::ranges::any_of(list, cannot_come))
      draft.cancel_move();
    else if (list != final_replicas(now))
      draft.set_target(std::move(list), reason);
    for (auto* counts : {&total_, &in_topic_}) {
      for (auto node : before)
        --(*counts)[node];
      for (auto node : final_replicas(draft.state()))
        ++(*counts)[node];
    }
  }

  [[nodiscard]] bool can_receive(node_id node) const {
    return living_(node) && !departs(node) && !marks(node).full;
  }

private:
  static void count(const topic_state& topic, replica_counts& counts) {
    for (const auto& partition : topic.partitions)
      for (auto node : final_replicas(partition))
        ++counts[node];
  }

  [[nodiscard]] const node_marks& marks(node_id node) const { return image_.find_node(node)->marks; }
  [[nodiscard]] bool departs(node_id node) const { return marks(node).leaving || marks(node).lost; }
  [[nodiscard]] bool has_departing(const std::vector<node_id>& nodes) const {
    return std::ranges::any_of(nodes, [&](node_id node) { return departs(node); });
  }
  [[nodiscard]] size_t count_receivers(const std::vector<node_id>& nodes) const {
    return static_cast<size_t>(std::ranges::count_if(nodes, [&](node_id node) { return can_receive(node); }));
  }

  // A step that began below feature level 2 has no target.
  static void adopt_old_step(partition_draft& draft) {
    const auto& now = draft.state();
    if (!now.target.empty() || !has_step(now)) return;
    auto list = now.replicas;
    std::erase_if(list, [&](node_id node) { return contains(now.removing, node); });
    list.insert(list.end(), now.adding.begin(), now.adding.end());
    draft.set_target(std::move(list), move_reason::repair);
  }

  // Whether the cause of the move is gone, or something more urgent has come.
  [[nodiscard]] bool is_obsolete(const topic_state& topic, const partition_state& now) const {
    const auto wanted = static_cast<size_t>(topic.wanted_replicas);
    auto dropped_in_vain = [&](node_id node) { return !contains(now.target, node) && !departs(node); };
    auto is_poor_destination = [&](node_id node) {
      return !contains(now.replicas, node) && (departs(node) || marks(node).low);
    };
    switch (now.reason) {
    case move_reason::repair:
      // A copy that has begun is finished, even if the lost node returns.
      if (has_step(now)) return false;
      [[fallthrough]];
    case move_reason::removal:
      return (now.pinned || now.replicas.size() <= wanted)
             && std::ranges::any_of(now.replicas, dropped_in_vain);
    case move_reason::resize:
      return now.target.size() != wanted;
    case move_reason::balance:
      return has_departing(now.replicas) || std::ranges::any_of(now.target, is_poor_destination);
    case move_reason::none:
    case move_reason::request:
      break;
    }
    return false;
  }

  // Replaces or drops `node` in `list`, and returns the cause. A node that is only down keeps its replicas.
  std::optional<move_reason> replace_if_unfit(node_id node, std::vector<node_id>& list,
                                              const partition_state& now) {
    const bool urgent = now.reason == move_reason::repair || now.reason == move_reason::removal;
    const bool stalls = urgent && !contains(now.replicas, node) && !can_receive(node);
    if (!departs(node) && !stalls) return std::nullopt;
    const auto cause = stalls ? now.reason : marks(node).leaving ? move_reason::removal : move_reason::repair;
    if (auto other = best_receiver(list, image_.find_node(node))) {
      std::ranges::replace(list, node, *other);
      return cause;
    }
    auto may_take_it_later = [&](auto& entry) {
      return !departs(entry.first) && !contains(list, entry.first);
    };
    if (!marks(node).lower_replicas || list.size() == 1
        || std::ranges::any_of(image_.nodes(), may_take_it_later))
      return std::nullopt;
    std::erase(list, node);
    return cause;
  }

  [[nodiscard]] size_t in_rack_of(node_id node, const std::vector<node_id>& list, node_id except) const {
    const auto& rack = image_.find_node(node)->registration.rack;
    return static_cast<size_t>(std::ranges::count_if(list, [&](node_id other) {
      return !rack.empty() && other != except && image_.find_node(other)->registration.rack == rack;
    }));
  }

  std::optional<node_id> best_receiver(const std::vector<node_id>& list, const node_state* replaced) {
    const auto going = replaced != nullptr ? replaced->registration.node : node_id{-1};
    const bool lacks_leader_rack = !leading_.has_any(list, going);
    auto rank = [&](node_id node) {
      const bool heir = replaced != nullptr && replaces(*image_.find_node(node), *replaced);
      const bool opens_leader_rack = lacks_leader_rack && leading_.has(node);
      return std::tuple{!heir,           !opens_leader_rack,  in_rack_of(node, list, going),
                        marks(node).low, marks(node).drained, in_topic_[node],
                        total_[node]};
    };
    std::optional<node_id> best;
    for (const auto& [id, node] : image_.nodes()) {
      if (contains(list, id) || !can_receive(id) || total_[id] >= partitions_per_node_max) continue;
      if (!best || rank(id) < rank(*best)) best = id;
    }
    return best;
  }

  node_id most_dispensable(const std::vector<node_id>& list, const partition_state& now) {
    return std::ranges::max(list, {}, [&](node_id node) {
      const bool alone_in_leader_rack = leading_.has(node) && !leading_.has_any(list, node);
      return std::tuple{departs(node),         !contains(now.isr, node),
                        !alone_in_leader_rack, in_rack_of(node, list, node),
                        in_topic_[node],       total_[node],
                        node != list.front()};
    });
  }

  const metadata_image& image_;
  const living_nodes& living_;
  replica_counts total_, in_topic_;
  const topic_state* counted_ = nullptr; // the topic of `in_topic_` and `leading_`
  leader_rack_nodes leading_;
  size_t receivers_ = 0;
};

// Begins the next step, unless the target's new nodes cannot take a replica now.
bool begin_step(partition_draft& draft, const target_chooser& nodes) {
  const auto& now = draft.state();
  std::vector<node_id> missing, surplus;
  for (auto node : now.target)
    if (!contains(now.replicas, node)) missing.push_back(node);
  for (auto node : now.replicas)
    if (!contains(now.target, node)) surplus.push_back(node);
  auto ready = std::ranges::find_if(missing, [&](node_id node) { return nodes.can_receive(node); });
  if (!missing.empty() && ready == missing.end()) return false;
  std::vector<node_id> adding, removing;
  if (!missing.empty()) adding = {*ready};
  // Replicas that are out of sync go first, and the leader last.
  if (surplus.size() >= missing.size())
    removing = {std::ranges::min(surplus, {}, [&](node_id node) {
      return std::pair{contains(now.isr, node), node == now.leader};
    })};
  draft.plan(std::move(adding), std::move(removing));
  return true;
}

// The replication factor of a topic follows its partitions, once an operator has moved all of them.
std::optional<topic_replicas_changed> follow_pins(const topic_state& topic) {
  const auto size = topic.partitions.front().replicas.size();
  auto agrees = [&](auto& partition) {
    return partition.pinned && partition.target.empty() && partition.replicas.size() == size;
  };
  if (size == static_cast<size_t>(topic.wanted_replicas) || !std::ranges::all_of(topic.partitions, agrees))
    return std::nullopt;
  return topic_replicas_changed{topic.id, static_cast<int16_t>(size)};
}

} // namespace

metadata_records plan_moves(const metadata_image& image, const std::set<node_id>& linked) {
  constexpr size_t targets_max = 1000; // in one proposal
  const living_nodes living{image, &linked};
  target_chooser targets{image, living};
  metadata_records out;
  std::vector<partition_draft> drafts;
  size_t changed = 0;
  for (const auto& [id, topic] : image.topics()) {
    if (auto resized = follow_pins(topic)) out.emplace_back(*resized);
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!targets.may_change(topic, topic.partitions[i])) continue;
      auto& draft = drafts.emplace_back(topic, i, living);
      if (changed < targets_max) targets.choose(topic, draft);
      if (draft.changed()) ++changed;
    }
  }

  // A step that cannot go on holds up no other.
  auto is_running = [&](const partition_state& now) {
    const auto staying =
        std::ranges::count_if(now.isr, [&](node_id node) { return !contains(now.removing, node); });
    return has_step(now) && now.leader != node_id{-1}
           && (now.adding.empty() ? static_cast<size_t>(staying) >= in_sync_after_removal(now)
                                  : targets.can_receive(now.adding.front()));
  };
  size_t running = 0;
  std::vector<partition_draft*> waiting;
  for (auto& draft : drafts) {
    const auto& now = draft.state();
    if (is_running(now)) ++running;
    if (!now.target.empty() && !has_step(now) && now.leader != node_id{-1}) waiting.push_back(&draft);
  }
  std::ranges::stable_sort(waiting, {}, [](auto* draft) { return draft->state().reason; });
  for (auto* draft : waiting) {
    const auto& now = draft->state();
    const bool balances = now.reason == move_reason::balance;
    if (running >= (balances ? balance_steps_max : running_steps_max)) break;
    if (balances && (image.move_settings().paused || now.isr.size() < now.replicas.size())) continue;
    if (!begin_step(*draft, targets)) continue;
    PESSOA_PROBE("move_step_begun");
    if (is_running(now)) ++running;
  }
  for (const auto& draft : drafts)
    if (draft.changed()) out.emplace_back(draft.record());
  return out;
}

} // namespace pessoa::protocol

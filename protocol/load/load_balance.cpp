#include "protocol/load/load_balance.hpp"

#include "protocol/metadata/leader_rack.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <optional>
#include <tuple>

namespace pessoa::protocol {

namespace {

constexpr double relieved_level = 1.1;     // times the mean: nothing more is taken from the node
constexpr double proposal_gain_min = 0.05; // of the highest level
constexpr double exchange_gain_min =
    0.01;                           // a report names every partition that has so much of its node's load
constexpr size_t exchanges_max = 8; // in one proposal

// The roles that pass from one node to another. Two steps of the same shape cancel out in the counts.
struct step_shape {
  bool copies = false; // a replica
  bool leads = false;  // the first place in the list
  friend auto operator<=>(const step_shape&, const step_shape&) = default;
};

struct load_step {
  partition_key key;
  node_id from, to;
  step_shape shape;
};

struct load_exchange {
  load_step heavy;
  std::optional<load_step> light;
};

struct node_counts {
  int64_t replicas = 0, firsts = 0;
};
using counts_by_node = std::map<node_id, node_counts>;

struct partition_weight {
  traffic_of<double> traffic; // the sum of all nodes
  double stored = 0;          // on one node
};

// The part of a partition's load that a replica has.
double load_of_replica(const partition_weight& weight, load_kind kind, bool leads, size_t replicas) {
  if (kind == load_kind::disk) return weight.stored;
  return leads ? leader_traffic(weight.traffic, replicas) : weight.traffic.produced;
}

class load_planner {
public:
  load_planner(const metadata_image& image, const load_view& view, load_kind kind, node_id node)
      : image_(image), view_(view), kind_(kind),
        node_(node), levels_{load_levels{load_kind::traffic, view.settings},
                             load_levels{load_kind::disk, view.settings}} {
    weigh_partitions();
    compute_levels();
  }

  metadata_records run() {
    if (!levels(kind_).is_overloaded(node_) || !takes_part(node_)) return {};
    count_replicas();
    const auto before = levels(kind_);
    std::vector<load_exchange> made;
    double highest = 0;
    while (made.size() < exchanges_max
           && levels(kind_).level(node_) > relieved_level * levels(kind_).mean()) {
      auto next = find_exchange(false);
      if (!next) next = find_exchange(true);
      if (!next) break;
      apply(next->heavy);
      if (next->light) apply(*next->light);
      made.push_back(*next);
    }
    for (const auto& each : made)
      highest = std::max({highest, levels(kind_).level(node_), levels(kind_).level(each.heavy.to)});
    if (highest > (1 - proposal_gain_min) * before.level(node_)) return {};
    metadata_records out;
    for (const auto& [heavy, light] : made) {
      append(heavy, explain(heavy, before), out);
      if (light) append(*light, "in exchange for " + name_of(heavy.key), out);
    }
    return out;
  }

private:
  // -- the loads ---

  load_levels& levels(load_kind kind) { return levels_.at(static_cast<size_t>(kind)); }

  // Only the leader knows all traffic of a partition. One that it does not name counts as light, and stays in the nodes' totals.
  void weigh_partitions() {
    for (const auto& [node, report] : view_.reports)
      for (const auto& each : report->partitions)
        if (const auto* now = image_.find(each.key); now == nullptr || now->leader == node)
          weights_[each.key];
    for (const auto& [node, report] : view_.reports)
      for (const auto& each : report->partitions)
        if (const auto found = weights_.find(each.key); found != weights_.end()) {
          found->second.traffic += each.load.average;
          found->second.stored = std::max(found->second.stored, static_cast<double>(each.load.stored_bytes));
        }
  }

  // In each node's totals, the weighed partitions count as they will be placed, not as they were.
  void compute_levels() {
    std::set<std::pair<partition_key, node_id>> named;
    for (const auto& [node, report] : view_.reports) {
      for (auto& each : levels_)
        each.add_node(report->nodes.front(), report->nodes.front().load.average);
      for (const auto& [key, load, is_too_heavy] : report->partitions) {
        if (!weights_.contains(key)) continue;
        named.emplace(key, node);
        levels(load_kind::traffic).add_load(node, load.average.consumed_nearby - load.average.total());
        levels(load_kind::disk).add_load(node, -static_cast<double>(load.stored_bytes));
      }
    }
    std::erase_if(weights_, [this](const auto& each) { return image_.find(each.first) == nullptr; });
    for (const auto& [key, weight] : weights_) {
      const auto& now = *image_.find(key);
      const auto& final_nodes = final_replicas(now);
      for (const auto kind : load_kinds) {
        for (const auto node : now.replicas)
          if (!named.contains({key, node}))
            levels(kind).add_load(node, -load_of_replica(weight, kind, false, now.replicas.size()));
        for (const auto node : final_nodes)
          levels(kind).add_load(
              node, load_of_replica(weight, kind, node == final_nodes.front(), final_nodes.size()));
      }
    }
  }

  // The load that the step takes from one node, and gives to the other.
  [[nodiscard]] double moved_load(const load_step& step, load_kind kind) const {
    const auto found = weights_.find(step.key);
    if (found == weights_.end()) return 0;
    const auto replicas = image_.find(step.key)->replicas.size();
    const auto own = load_of_replica(found->second, kind, step.shape.leads, replicas);
    return step.shape.copies ? own : own - load_of_replica(found->second, kind, false, replicas);
  }

  [[nodiscard]] double moved_load(const load_exchange& exchange, load_kind kind) const {
    return moved_load(exchange.heavy, kind) - (exchange.light ? moved_load(*exchange.light, kind) : 0);
  }

  // Otherwise the two kinds could undo each other's work.
  bool overloads_other_kind(const load_exchange& exchange) {
    const auto other = kind_ == load_kind::traffic ? load_kind::disk : load_kind::traffic;
    const auto moved = moved_load(exchange, other);
    const auto gains = moved > 0 ? exchange.heavy.to : node_;
    const auto load = levels(other).load(gains);
    return std::abs(moved) > exchange_gain_min * load
           && levels(other).is_too_much(gains, load + std::abs(moved));
  }

  // -- the counts ---

  void count_replicas() {
    for (const auto& [id, topic] : image_.topics())
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const auto& now = topic.partitions[i];
        count(now, total_);
        if (now.pinned || !now.target.empty() || now.isr.size() < now.replicas.size()) continue;
        for (const auto node : now.replicas)
          movable_[node].push_back({id, partition_id{static_cast<int32_t>(i)}});
      }
  }

  static void count(const partition_state& partition, counts_by_node& counts) {
    for (const auto node : final_replicas(partition))
      ++counts[node].replicas;
    ++counts[final_replicas(partition).front()].firsts;
  }

  struct topic_entry {
    counts_by_node counts;
    leader_rack_nodes leading;
  };
  topic_entry& topic_of(const partition_key& key) {
    const auto [entry, is_new] = topics_.try_emplace(key.topic);
    if (is_new) {
      const auto& topic = *image_.find(key.topic);
      entry->second.leading = {image_, topic.settings};
      for (const auto& partition : topic.partitions)
        count(partition, entry->second.counts);
    }
    return entry->second;
  }

  static bool keeps_even(const load_step& step, counts_by_node& counts) {
    const auto from = counts[step.from];
    const auto to = counts[step.to];
    return (!step.shape.copies || from.replicas > to.replicas)
           && (!step.shape.leads || from.firsts > to.firsts);
  }

  // -- steps ---

  [[nodiscard]] bool takes_part(node_id node) const {
    return !image_.find_node(node)->marks.low && !view_.unreliable.contains(node)
           && image_.load(node).replicas < partitions_per_node_max;
  }

  [[nodiscard]] bool keeps_racks(const std::vector<node_id>& replicas, node_id from, node_id to) const {
    const auto sharing = [&](node_id node) {
      const auto& rack = image_.find_node(node)->registration.rack;
      return std::ranges::count_if(replicas, [&](node_id other) {
        return !rack.empty() && other != from && image_.find_node(other)->registration.rack == rack;
      });
    };
    return sharing(to) <= sharing(from);
  }

  // None if the partition stays, or racks forbid the step. Requires: the partition is movable on `from`.
  std::optional<load_step> find_step(const partition_key& key, node_id from, node_id to) {
    const auto& replicas = image_.find(key)->replicas;
    const step_shape shape{!contains(replicas, to), replicas.front() == from};
    if ((!shape.copies && !shape.leads) || changed_.contains(key) || view_.held.contains({key, from}))
      return std::nullopt;
    const auto& leading = topic_of(key).leading;
    if (leading.has(from) != leading.has(to) || (shape.copies && !keeps_racks(replicas, from, to)))
      return std::nullopt;
    return load_step{key, from, to, shape};
  }

  // The lightest steps of one shape from one node back to the overloaded one.
  struct return_steps {
    std::optional<load_step> even; // it keeps its own topic even
    std::map<topic_id, load_step> by_topic;
  };
  std::map<step_shape, return_steps> find_return_steps(node_id from) {
    const auto rank = [this](const load_step& step) {
      return std::tuple{moved_load(step, kind_), moved_load(step, load_kind::disk),
                        moved_load(step, load_kind::traffic)};
    };
    std::map<step_shape, return_steps> out;
    for (const auto& key : movable_[from]) {
      const auto step = find_step(key, from, node_);
      if (!step) continue;
      auto& [even, by_topic] = out[step->shape];
      if (auto& best = by_topic.try_emplace(key.topic, *step).first->second; rank(*step) < rank(best))
        best = *step;
      if (keeps_even(*step, topic_of(key).counts) && (!even || rank(*step) < rank(*even))) even = step;
    }
    return out;
  }

  // The ways to make the step without raising a count's measure.
  std::vector<load_exchange> complete(const load_step& heavy, const return_steps& returns) {
    std::vector<load_exchange> out;
    if (keeps_even(heavy, topic_of(heavy.key).counts)) {
      if (keeps_even(heavy, total_)) out.push_back({heavy, std::nullopt});
      if (returns.even) out.push_back({heavy, returns.even});
    }
    if (const auto same = returns.by_topic.find(heavy.key.topic); same != returns.by_topic.end())
      out.push_back({heavy, same->second});
    return out;
  }

  // The one that leaves the lowest level on its two nodes.
  std::optional<load_exchange> find_exchange(bool copies) {
    const auto& level = levels(kind_);
    std::optional<load_exchange> best;
    std::pair best_rank{(1 - exchange_gain_min) * level.level(node_), 0.0};
    for (const auto& [to, report] : view_.reports) {
      if (to == node_ || !takes_part(to) || level.level(to) >= best_rank.first) continue;
      auto returns = find_return_steps(to);
      for (const auto& [key, weight] : weights_) {
        const auto heavy =
            std::ranges::binary_search(movable_[node_], key) ? find_step(key, node_, to) : std::nullopt;
        if (!heavy || heavy->shape.copies != copies) continue;
        for (const auto& exchange : complete(*heavy, returns[heavy->shape])) {
          const auto moved = moved_load(exchange, kind_);
          const auto received = level.level(to, moved);
          const std::pair rank{std::max(level.level(node_, -moved), received), received};
          if (rank >= best_rank || overloads_other_kind(exchange)) continue;
          if (!view_.may_overload && level.is_too_much(to, level.load(to) + moved)) continue;
          best = exchange;
          best_rank = rank;
        }
      }
    }
    return best;
  }

  void apply(const load_step& step) {
    for (const auto kind : load_kinds) {
      levels(kind).add_load(step.from, -moved_load(step, kind));
      levels(kind).add_load(step.to, moved_load(step, kind));
    }
    for (auto* counts : {&total_, &topic_of(step.key).counts})
      for (const auto& [node, change] : {std::pair{step.from, -1}, std::pair{step.to, 1}}) {
        (*counts)[node].replicas += step.shape.copies ? change : 0;
        (*counts)[node].firsts += step.shape.leads ? change : 0;
      }
    changed_.insert(step.key);
  }

  // -- records ---

  [[nodiscard]] std::string name_of(const partition_key& key) const {
    return joined(image_.find(key.topic)->name, "[", key.index, "]");
  }

  [[nodiscard]] std::string explain(const load_step& step, const load_levels& before) const {
    const auto amount = [this](double load) {
      return format_bytes(load) + (kind_ == load_kind::traffic ? "/s" : "");
    };
    return joined("node ", node_, " has ", amount(before.load(node_)),
                  kind_ == load_kind::traffic ? " in and out, " : " on disk, ",
                  format_decimal(before.level(node_) / before.mean(), 1), " times the mean",
                  kind_ == load_kind::traffic ? "" : " share of a disk", "; this takes ",
                  amount(moved_load(step, kind_)));
  }

  void append(const load_step& step, std::string why, metadata_records& out) const {
    partition_draft draft{*image_.find(step.key.topic), static_cast<size_t>(step.key.index.value()),
                          living_nodes{image_}};
    if (step.shape.copies) {
      auto target = draft.state().replicas;
      std::ranges::replace(target, step.from, step.to);
      draft.set_target(std::move(target), move_reason::balance);
      PESSOA_PROBE("replica_moved_for_load");
    } else {
      draft.prefer(step.to);
      PESSOA_PROBE("leader_moved_for_load");
    }
    out.emplace_back(draft.record());
    out.emplace_back(
        moved_for_load{step.key, step.from, step.to, step.shape.copies, view_.wall, std::move(why)});
  }

  const metadata_image& image_;
  const load_view& view_;
  const load_kind kind_;
  const node_id node_;
  std::array<load_levels, load_kinds.size()> levels_;
  std::map<partition_key, partition_weight> weights_;
  std::map<node_id, std::vector<partition_key>> movable_; // ascending
  counts_by_node total_;
  std::map<topic_id, topic_entry> topics_; // filled when needed
  std::set<partition_key> changed_;
};

} // namespace

metadata_records relieve_node(const metadata_image& image, const load_view& view, load_kind kind,
                              node_id node) {
  return load_planner{image, view, kind, node}.run();
}

} // namespace pessoa::protocol

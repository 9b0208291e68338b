#include "protocol/metadata/balance.hpp"
#include "protocol/metadata/leader_rack.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <array>

namespace pessoa::protocol {

namespace {

// Nodes are numbered from 0 here.
class replica_balancer {
public:
  replica_balancer(const metadata_image& image, const std::set<node_id>& linked)
      : image_(image), living_(image, &linked) {
    std::map<std::string, size_t> racks;
    for (const auto& [id, node] : image.nodes()) {
      const auto& name = node.registration.rack;
      const auto& marks = node.marks;
      const bool gives = living_(id) && !marks.drained && !marks.leaving;
      const auto rack = name.empty() ? nodes_.size() : racks.emplace(name, nodes_.size()).first->second;
      numbers_[id] = nodes_.size();
      nodes_.push_back({id, rack, gives, gives && !marks.low});
    }
    total_.resize(nodes_.size());
    for (const auto& [id, topic] : image.topics())
      add(topic);
  }

  metadata_records run() {
    // Taking from the fullest node first spares moves that would have to be made up for.
    for (auto& topic : topics_)
      while (sweep(topic, scope::fullest_of_topic) || sweep(topic, scope::topic)) {
      }
    while (sweep_all(scope::fullest_of_all) || sweep_all(scope::all)) {
    }
    metadata_records out;
    for (const auto& topic : topics_)
      for (const auto& partition : topic.movable)
        if (partition.changed) append(topic, partition, out);
    return out;
  }

private:
  static constexpr size_t changes_max = 1000; // in one proposal

  struct node_entry {
    node_id id;
    size_t rack;
    bool gives, takes;
  };
  struct partition_entry {
    size_t index;
    std::vector<size_t> replicas;
    bool changed = false;
  };
  struct topic_entry {
    const topic_state* state;
    std::vector<int64_t> counts;
    std::vector<partition_entry> movable;
    leader_rack_nodes leading;
  };
  // The change of the measure on each level, halved.
  using gain = std::array<int64_t, 3>;
  enum class scope : uint8_t { fullest_of_topic, topic, fullest_of_all, all };

  [[nodiscard]] bool is_movable(const partition_state& now) const {
    auto leaves = [&](node_id node) { return image_.find_node(node)->marks.leaving; };
    return !now.pinned && now.isr.size() == now.replicas.size() && now.adding.empty() && now.removing.empty()
           && (now.target.empty() || now.reason == move_reason::balance)
           && std::ranges::none_of(now.replicas, leaves);
  }

  void add(const topic_state& topic) {
    auto& entry = topics_.emplace_back(
        topic_entry{&topic, std::vector<int64_t>(nodes_.size()), {}, {image_, topic.settings}});
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      std::vector<size_t> replicas;
      for (auto id : final_replicas(topic.partitions[i])) {
        const auto node = replicas.emplace_back(numbers_.at(id));
        ++entry.counts[node];
        ++total_[node];
      }
      if (is_movable(topic.partitions[i])) entry.movable.push_back({i, std::move(replicas)});
    }
  }

  [[nodiscard]] gain gain_of(const topic_entry& topic, const partition_entry& partition, size_t from,
                             size_t to) const {
    // It outweighs any spread over racks.
    constexpr auto leader_rack_weight = static_cast<int64_t>(replicas_per_partition_max) + 1;
    const auto weight = [&](size_t node) {
      return topic.leading.has(nodes_[node].id) ? leader_rack_weight : 0;
    };
    int64_t racks = 0;
    auto leader_rack = weight(from) - weight(to);
    for (auto other : partition.replicas) {
      if (other == from) continue;
      if (weight(other) > 0) leader_rack = 0;
      if (nodes_[other].rack == nodes_[to].rack) ++racks;
      if (nodes_[other].rack == nodes_[from].rack) --racks;
    }
    return {leader_rack + racks, topic.counts[to] - topic.counts[from] + 1, total_[to] - total_[from] + 1};
  }

  [[nodiscard]] bool is_fullest(const std::vector<int64_t>& counts, size_t node) const {
    for (size_t other = 0; other < nodes_.size(); ++other)
      if (nodes_[other].gives && counts[other] > counts[node]) return false;
    return true;
  }

  // Makes the best move of this partition, if it improves the measure within the scope.
  bool improve(topic_entry& topic, partition_entry& partition, scope within) {
    if (!partition.changed && changes_ >= changes_max) return false;
    const bool topic_only = within == scope::fullest_of_topic || within == scope::topic;
    gain best{0, 0, topic_only ? INT64_MIN : 0};
    size_t* source = nullptr;
    size_t destination = 0;
    for (auto& from : partition.replicas) {
      if (!nodes_[from].gives || (within == scope::fullest_of_topic && !is_fullest(topic.counts, from))
          || (within == scope::fullest_of_all && !is_fullest(total_, from)))
        continue;
      for (size_t to = 0; to < nodes_.size(); ++to) {
        if (!nodes_[to].takes || total_[to] >= static_cast<int64_t>(partitions_per_node_max)
            || std::ranges::count(partition.replicas, to) > 0)
          continue;
        const auto candidate = gain_of(topic, partition, from, to);
        if (candidate >= best) continue;
        best = candidate;
        source = &from;
        destination = to;
      }
    }
    if (source == nullptr) return false;
    for (auto* counts : {&topic.counts, &total_}) {
      --(*counts)[*source];
      ++(*counts)[destination];
    }
    *source = destination;
    if (!std::exchange(partition.changed, true)) ++changes_;
    return true;
  }

  bool sweep(topic_entry& topic, scope within) {
    bool improved = false;
    for (auto& partition : topic.movable)
      improved = improve(topic, partition, within) || improved;
    return improved;
  }

  bool sweep_all(scope within) {
    bool improved = false;
    for (auto& topic : topics_)
      improved = sweep(topic, within) || improved;
    return improved;
  }

  void append(const topic_entry& topic, const partition_entry& partition, metadata_records& out) const {
    std::vector<node_id> target;
    target.reserve(partition.replicas.size());
    for (auto node : partition.replicas)
      target.push_back(nodes_[node].id);
    partition_draft draft{*topic.state, partition.index, living_};
    if (topic.leading.has(draft.state().replicas.front())) topic.leading.put_first(target);
    draft.set_target(std::move(target), move_reason::balance);
    PESSOA_PROBE("replica_balanced");
    if (draft.changed()) out.emplace_back(draft.record());
  }

  const metadata_image& image_;
  living_nodes living_;
  std::vector<node_entry> nodes_;
  std::map<node_id, size_t> numbers_;
  std::vector<int64_t> total_;
  std::vector<topic_entry> topics_;
  size_t changes_ = 0;
};

} // namespace

metadata_records balance_replicas(const metadata_image& image, const std::set<node_id>& linked) {
  return replica_balancer{image, linked}.run();
}

duration pause_after_balancing(const metadata_image& image) {
  constexpr duration pause_per_partition = std::chrono::microseconds{50};
  int64_t partitions = 0;
  for (const auto& [id, topic] : image.topics())
    partitions += std::ssize(topic.partitions);
  return pause_per_partition * partitions;
}

} // namespace pessoa::protocol

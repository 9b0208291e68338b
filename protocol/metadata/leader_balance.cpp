#include "protocol/metadata/balance.hpp"
#include "protocol/metadata/leader_rack.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <deque>

namespace pessoa::protocol {

namespace {

// A *hand-over* passes one leadership of a topic from one node to another, through a chain of partitions if the two share
// none. The nodes between keep their counts. Nodes are numbered from 0 here.
class leader_balancer {
public:
  leader_balancer(const metadata_image& image, const std::set<node_id>& linked,
                  const std::set<node_id>& unreliable)
      : living_(image, &linked) {
    for (const auto& [id, node] : image.nodes()) {
      const auto& marks = node.marks;
      numbers_[id] = ids_.size();
      ids_.push_back(id);
      takes_part_.push_back(living_(id) && !marks.drained && !marks.leaving && !marks.low
                            && !unreliable.contains(id));
    }
    total_.resize(ids_.size());
    for (const auto& [id, topic] : image.topics())
      add(topic, {image, topic.settings});
  }

  metadata_records run() {
    constexpr size_t hand_overs_max = 200; // in one proposal
    size_t made = 0;
    for (auto& topic : topics_)
      for (auto& partition : topic.movable)
        if (made < hand_overs_max && return_to_rack(topic, partition)) ++made;
    for (auto& topic : topics_)
      while (made < hand_overs_max && improve_topic(topic))
        ++made;
    while (made < hand_overs_max && improve_total())
      ++made;
    metadata_records out;
    for (const auto& topic : topics_) {
      for (const auto& partition : topic.movable) {
        const auto& committed = topic.state->partitions[partition.index].replicas;
        if (ids_[partition.first] == committed.front() && !partition.reordered) continue;
        partition_draft draft{*topic.state, partition.index, living_};
        for (auto node = committed.rbegin(); partition.reordered && node != committed.rend(); ++node)
          if (topic.leading.has(*node)) draft.prefer(*node);
        draft.prefer(ids_[partition.first]);
        PESSOA_PROBE("leader_balanced");
        out.emplace_back(draft.record());
      }
    }
    return out;
  }

private:
  static constexpr size_t none = SIZE_MAX;

  struct partition_entry {
    size_t index;
    std::vector<size_t> replicas; // those that may become the first
    size_t first;
    bool bound = false;     // to the leader rack, which then has all of `replicas`
    bool reordered = false; // the replicas in that rack move to the front
  };
  struct topic_entry {
    const topic_state* state;
    std::vector<int64_t> counts;
    std::vector<partition_entry> movable;
    leader_rack_nodes leading;
  };
  // For each node, how a search has reached it: by a partition of a topic, or by a topic.
  struct hop {
    size_t from = none, by = none;
  };

  void add(const topic_state& topic, const leader_rack_nodes& leading) {
    auto& entry = topics_.emplace_back(topic_entry{&topic, std::vector<int64_t>(ids_.size()), {}, leading});
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& now = topic.partitions[i];
      const auto first = numbers_.at(final_replicas(now).front());
      ++entry.counts[first];
      ++total_[first];
      if (now.pinned || !now.target.empty()) continue;
      partition_entry partition{i, {}, first};
      for (auto id : now.isr)
        if (leading.has(id) && takes_part_[numbers_.at(id)]) partition.replicas.push_back(numbers_.at(id));
      const bool is_in_rack = leading.has(now.replicas.front());
      partition.bound = is_in_rack || !partition.replicas.empty();
      // A partition that is not fully in sync still goes to its rack: the one that it had before may be lost.
      if (now.isr.size() < now.replicas.size() && (is_in_rack || !partition.bound)) continue;
      if (!partition.bound)
        for (auto id : now.replicas)
          partition.replicas.push_back(numbers_.at(id));
      entry.movable.push_back(std::move(partition));
    }
  }

  // Returns whether the list changes.
  bool return_to_rack(topic_entry& topic, partition_entry& partition) {
    const auto in_rack = [&](node_id node) { return topic.leading.has(node); };
    if (!partition.bound
        || std::ranges::is_partitioned(topic.state->partitions[partition.index].replicas, in_rack))
      return false;
    partition.reordered = true;
    if (in_rack(ids_[partition.first])) return true;
    const auto to = std::ranges::min(partition.replicas, {}, [&](size_t node) {
      return std::pair{topic.counts[node], total_[node]};
    });
    for (auto* counts : {&topic.counts, &total_}) {
      --(*counts)[partition.first];
      ++(*counts)[to];
    }
    partition.first = to;
    return true;
  }

  // The nodes that take part and have at least two more than another, the fullest first.
  [[nodiscard]] std::vector<size_t> overloaded(const std::vector<int64_t>& counts) const {
    auto least = INT64_MAX;
    for (size_t node = 0; node < counts.size(); ++node)
      if (takes_part_[node]) least = std::min(least, counts[node]);
    std::vector<size_t> out;
    for (size_t node = 0; node < counts.size(); ++node)
      if (takes_part_[node] && counts[node] - least >= 2) out.push_back(node);
    std::ranges::stable_sort(out, std::greater{}, [&](size_t node) {
      return std::pair{counts[node], total_[node]};
    });
    return out;
  }

  // The reached node with the fewest, if a hand-over to it is an improvement.
  [[nodiscard]] size_t best_end(const std::vector<hop>& reached, const std::vector<int64_t>& counts,
                                size_t from) const {
    auto best = none;
    auto rank = [&](size_t node) { return std::pair{counts[node], total_[node]}; };
    for (size_t node = 0; node < counts.size(); ++node)
      if (reached[node].from != none && counts[from] - counts[node] >= 2
          && (best == none || rank(node) < rank(best)))
        best = node;
    return best;
  }

  // Breadth first, so that chains are short.
  [[nodiscard]] std::vector<hop> reach(const topic_entry& topic, size_t start) const {
    std::vector<hop> reached(ids_.size());
    for (std::deque<size_t> open{start}; !open.empty(); open.pop_front()) {
      for (size_t i = 0; i < topic.movable.size(); ++i) {
        if (topic.movable[i].first != open.front()) continue;
        for (auto next : topic.movable[i].replicas) {
          if (next == start || reached[next].from != none || !takes_part_[next]) continue;
          reached[next] = {open.front(), i};
          open.push_back(next);
        }
      }
    }
    return reached;
  }

  void hand_over(topic_entry& topic, const std::vector<hop>& reached, size_t from, size_t to) {
    for (auto at = to; at != from; at = reached[at].from)
      topic.movable[reached[at].by].first = at;
    for (auto* counts : {&topic.counts, &total_}) {
      --(*counts)[from];
      ++(*counts)[to];
    }
  }

  bool improve_topic(topic_entry& topic) {
    for (auto from : overloaded(topic.counts)) {
      const auto reached = reach(topic, from);
      const auto to = best_end(reached, topic.counts, from);
      if (to == none) continue;
      hand_over(topic, reached, from, to);
      return true;
    }
    return false;
  }

  // Each hop is a hand-over that does not raise its topic's measure.
  [[nodiscard]] std::vector<hop> reach_over_topics(size_t start) const {
    std::vector<hop> reached(ids_.size());
    auto unreached = std::ranges::count(takes_part_, true) - 1;
    for (std::deque<size_t> open{start}; !open.empty(); open.pop_front()) {
      const auto from = open.front();
      for (size_t i = 0; i < topics_.size() && unreached > 0; ++i) {
        const auto& topic = topics_[i];
        if (topic.counts[from] == 0) continue;
        const auto within = reach(topic, from);
        for (size_t next = 0; next < within.size(); ++next) {
          if (next == start || reached[next].from != none || within[next].from == none
              || topic.counts[next] >= topic.counts[from])
            continue;
          reached[next] = {from, i};
          open.push_back(next);
          --unreached;
        }
      }
    }
    return reached;
  }

  // Two hops through one topic may need the same partition: then all are undone.
  bool follow(const std::vector<hop>& chain, size_t from, size_t to) {
    const auto total = total_;
    std::map<size_t, topic_entry> before;
    for (auto at = to; at != from; at = chain[at].from) {
      const auto [source, by] = chain[at];
      auto& topic = topics_[by];
      before.try_emplace(by, topic);
      const auto within = reach(topic, source);
      if (within[at].from != none && topic.counts[at] < topic.counts[source]) {
        hand_over(topic, within, source, at);
        continue;
      }
      for (auto& [index, entry] : before)
        topics_[index] = std::move(entry);
      total_ = total;
      return false;
    }
    return true;
  }

  bool improve_total() {
    for (auto from : overloaded(total_)) {
      const auto chain = reach_over_topics(from);
      const auto to = best_end(chain, total_, from);
      if (to != none && follow(chain, from, to)) return true;
    }
    return false;
  }

  living_nodes living_;
  std::vector<node_id> ids_;
  std::map<node_id, size_t> numbers_;
  std::vector<bool> takes_part_;
  std::vector<int64_t> total_;
  std::vector<topic_entry> topics_;
};

} // namespace

metadata_records balance_leaders(const metadata_image& image, const std::set<node_id>& linked,
                                 const std::set<node_id>& unreliable) {
  return leader_balancer{image, linked, unreliable}.run();
}

} // namespace pessoa::protocol

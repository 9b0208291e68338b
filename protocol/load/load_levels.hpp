// How the nodes compare in one kind of load. A node's *level* is its traffic, or the share of its disk that it uses.
#pragma once

#include "protocol/load/load_settings.hpp"
#include "schema/records/load_reports.hpp"

#include <array>
#include <map>

namespace pessoa::protocol {

enum class load_kind : uint8_t { traffic, disk };
inline constexpr std::array load_kinds{load_kind::traffic, load_kind::disk};

class load_levels {
public:
  static constexpr double overload = 1.2; // times the mean

  load_levels(load_kind kind, const load_settings& settings)
      : kind_(kind), excess_min_(static_cast<double>(kind == load_kind::traffic ? settings.traffic_min
                                                                                : settings.size_min)) {}

  // `traffic` is one of the node's two.
  void add_node(const node_figures& node, const traffic_of<double>& traffic) {
    const auto stored = static_cast<double>(node.load.stored_bytes);
    const auto capacity =
        kind_ == load_kind::traffic ? 1 : std::max(stored + static_cast<double>(node.free_bytes), 1.0);
    nodes_[node.node] = {0, capacity};
    capacity_ += capacity;
    add_load(node.node, kind_ == load_kind::traffic ? traffic.total() : stored);
  }
  // Ignores other nodes.
  void add_load(node_id node, double amount) {
    const auto found = nodes_.find(node);
    if (found == nodes_.end()) return;
    found->second.load += amount;
    load_ += amount;
  }

  // All of these require a node that was added.
  [[nodiscard]] double load(node_id node) const { return nodes_.at(node).load; }
  [[nodiscard]] double level(node_id node, double more = 0) const {
    return (load(node) + more) / nodes_.at(node).capacity;
  }
  [[nodiscard]] double mean() const { return load_ / capacity_; }
  // Its load at the mean level.
  [[nodiscard]] double fair_load(node_id node) const { return mean() * nodes_.at(node).capacity; }
  [[nodiscard]] bool is_too_much(node_id node, double amount) const {
    return amount > overload * fair_load(node) && amount - fair_load(node) >= excess_min_;
  }
  [[nodiscard]] bool is_overloaded(node_id node) const { return is_too_much(node, load(node)); }

private:
  struct entry {
    double load, capacity;
  };

  load_kind kind_;
  double excess_min_;
  std::map<node_id, entry> nodes_;
  double load_ = 0, capacity_ = 0;
};

// A leader receives each produced byte, and sends it to each follower.
[[nodiscard]] inline double leader_traffic(const traffic_of<double>& partition, size_t replicas) {
  return partition.produced * static_cast<double>(replicas) + partition.consumed;
}

} // namespace pessoa::protocol

// The effects of the faults in force on the proxies' traffic. Nodes are named by their place; 0 is a client.
#pragma once

#include "tools/dev/guardian/ack_watcher.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <set>

namespace pessoa::dev {

struct link_rule {
  std::set<int> from, to;                         // empty: every node
  std::optional<std::chrono::milliseconds> delay; // none: cut
  std::set<int> spared = {};                      // the links among these stay as they are
};

// Places take the sites in turn.
struct site_distance {
  int sites = 1;
  std::chrono::microseconds one_way{0};
};

struct ack_rule {
  std::set<int> nodes;          // empty: every node
  acked_topic topic;            // empty: any
  std::optional<int64_t> count; // none: all
  std::atomic<int64_t> dropped{0};

  [[nodiscard]] bool is_spent() const { return count && dropped >= *count; }
};

struct traffic_rules {
  std::vector<link_rule> links;
  std::vector<std::shared_ptr<ack_rule>> acks;
  site_distance distance;

  // Of bytes from one node to another. None: the link is cut.
  [[nodiscard]] std::optional<std::chrono::microseconds> delay(int from, int to) const {
    std::chrono::milliseconds longest{0};
    if (from == 0 || to == 0 || from == to) return longest;
    for (auto& rule : links) {
      if (!covers(rule.from, from) || !covers(rule.to, to)) continue;
      if (rule.spared.contains(from) && rule.spared.contains(to)) continue;
      if (!rule.delay) return std::nullopt;
      longest = std::max(longest, *rule.delay);
    }
    return (from - to) % distance.sites == 0 ? longest : longest + distance.one_way;
  }

  // Whether an answer of `node` that acknowledges these topics is to be dropped; counts it if so.
  [[nodiscard]] bool drop_ack(int node, const std::vector<acked_topic>& topics) const {
    for (auto& rule : acks) {
      const auto is_meant = [&wanted = rule->topic](const acked_topic& topic) {
        return wanted.name.empty() || wanted.name == topic.name || wanted.id == topic.id;
      };
      if (rule->is_spent() || !covers(rule->nodes, node) || std::ranges::none_of(topics, is_meant)) continue;
      ++rule->dropped;
      return true;
    }
    return false;
  }

private:
  static bool covers(const std::set<int>& nodes, int node) { return nodes.empty() || nodes.contains(node); }
};

} // namespace pessoa::dev

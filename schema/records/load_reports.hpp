// The traffic and the sizes that nodes report to the controller. They stay in its memory.
#pragma once

#include "schema/ids.hpp"

#include <cstdint>
#include <vector>

namespace pessoa {

// Bytes of batches. Copies for moves do not count.
template <class Number>
struct traffic_of {
  Number produced = 0, consumed = 0; // as the leader
  Number consumed_nearby = 0;        // as a follower
  Number replicated = 0;             // sent to followers, and received from leaders

  [[nodiscard]] Number total() const { return produced + consumed + consumed_nearby + replicated; }
  traffic_of& operator+=(const traffic_of& more) {
    produced += more.produced;
    consumed += more.consumed;
    consumed_nearby += more.consumed_nearby;
    replicated += more.replicated;
    return *this;
  }
  friend bool operator==(const traffic_of&, const traffic_of&) = default;
};

struct load_figures {
  traffic_of<double> recent;  // a second, since the report before
  traffic_of<double> average; // a second, over minutes
  uint64_t stored_bytes = 0;  // on disk

  load_figures& operator+=(const load_figures& more) {
    recent += more.recent;
    average += more.average;
    stored_bytes += more.stored_bytes;
    return *this;
  }
  friend bool operator==(const load_figures&, const load_figures&) = default;
};

struct node_figures {
  node_id node;
  load_figures load;
  uint64_t free_bytes = 0; // of its disk
  friend bool operator==(const node_figures&, const node_figures&) = default;
};

struct topic_figures {
  topic_id topic;
  load_figures load;
  friend bool operator==(const topic_figures&, const topic_figures&) = default;
};

struct partition_figures {
  partition_key key;
  load_figures load;
  bool is_too_heavy = false; // only of the cluster: it overloads whichever node leads it
  friend bool operator==(const partition_figures&, const partition_figures&) = default;
};

// Of one node, or the sums of a cluster. The lists name the busiest entries, and as many of the largest.
struct load_report {
  static constexpr size_t busiest_topics_max = 200, busiest_partitions_max = 100;

  std::vector<node_figures> nodes;
  std::vector<topic_figures> topics;
  std::vector<partition_figures> partitions;
  friend bool operator==(const load_report&, const load_report&) = default;
};

} // namespace pessoa

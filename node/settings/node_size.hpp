// How many threads and how much memory a node takes, by its settings and its machine.
#pragma once

#include "node/settings/settings.hpp"

namespace pessoa::node {

// The part that the process may use.
struct machine_size {
  uint32_t cpus = 2;
  uint64_t memory_bytes = 1ULL << 30U; // 0: unknown
};

struct node_size {
  uint32_t workers = 0, network_loops = 0, read_threads = 0, commit_threads = 0;
  uint32_t data_loops = 0; // 0: one loop has all connections to other nodes, and the small commits
  uint64_t memory_budget_bytes = 0;
  friend bool operator==(const node_size&, const node_size&) = default;
};

[[nodiscard]] node_size size_of(const node_settings& settings, const machine_size& machine);

} // namespace pessoa::node

// Connectors to systems in memory, which fail now and then, and check what they are given.
//
//   logs -> source -> topic -> a sink that stores offsets, and refuses some records -> dead letters -> a sink
//                           -> a sink that stores none
#pragma once

#include "services/connect/runtime/definition.hpp"
#include "simulations/world/world.hpp"

namespace pessoa::sim {

class memory_systems {
public:
  static constexpr const char* exact = "connectors_are_exact";
  static constexpr const char* exact_about =
      "a source's records reach a sink in order and without a gap; once, if the sink stores its offsets";
  static constexpr const char* source_name = "logs";

  memory_systems(world& of, int32_t logs) : world_(of), logs_(static_cast<size_t>(logs)) {}

  std::vector<std::shared_ptr<const connect::definition>> definitions();
  // The logs stop growing, and no call fails any more.
  void calm() { calm_since_ = calm_since_.value_or(world_.now()); }
  // Something that has not arrived yet.
  [[nodiscard]] std::optional<std::string> missing() const;
  [[nodiscard]] uint64_t arrived() const { return arrived_; }

private:
  class log_source;
  class offset_sink;
  class plain_sink;

  // Its entries are the numbers from 0 on. Like a replication slot, it skips what was confirmed without a word.
  struct log {
    int64_t confirmed = 0;
    int64_t stored = 0, repeated = 0; // the next entry of each sink
    std::set<int64_t> dead;
  };

  [[nodiscard]] int64_t log_end() const;
  bool fails();

  world& world_;
  std::vector<log> logs_;
  std::map<int32_t, int64_t> stored_offsets_;
  std::optional<world_time> calm_since_;
  uint64_t arrived_ = 0;
};

} // namespace pessoa::sim

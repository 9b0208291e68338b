// One seed of a scenario, from an empty world to a verdict.
//
// Three parts: everything is set up in peace; then work and faults until the last quarter, or the end of the timeline; then calm, in which all that
// waits must come to an end in bounded time, nodes crash once more, and everything is read and compared.
#pragma once

#include "simulations/run/scenario.hpp"
#include "simulations/workload/write_pauses.hpp"
#include "simulations/world/story.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace pessoa::sim {

class world;

enum class verdict : uint8_t { ok, failed, idle };
const char* to_string(verdict v);

struct outcome {
  std::string scenario;
  uint64_t seed = 0;
  pessoa::sim::verdict verdict = verdict::ok;
  std::string reason; // the checker that failed; why it counts as idle
  std::string why;    // in words
  uint64_t trace = 0;
  double virtual_seconds = 0;
  double load_seconds = 0; // of these clients worked
  uint64_t steps = 0;
  std::map<std::string, uint64_t> steps_of; // by process
  uint64_t batches = 0;                     // that the nodes' partitions took
  uint64_t acknowledged = 0, unknown = 0, refused = 0, read = 0, doubled = 0, errors = 0;
  bool all_read_back = false; // every acknowledged record was looked for at the end
  write_pause longest_pause;
  std::map<std::string, uint64_t> faults;
  std::set<std::string> features; // that took effect (features.hpp)
  std::map<std::string, uint64_t> probes;
  std::vector<story_line> story;
  world_time load_began = 0;                    // 0 when the run ended before
  std::vector<timeline_step> applied;           // the faults that a timeline can say
  std::map<std::string, std::string> addresses; // by the names of nodes
  std::optional<int64_t> failed_directory;      // of a run of data directories
  std::map<std::string, std::string> settings;  // that are not at their default, by whose they are
};

// Below this the seed has shown nothing.
inline constexpr uint64_t acknowledged_min = 200;

// As far as the world knows it: time, steps, the failure, probes and the story.
outcome outcome_of(world& ended, const std::string& scenario_name);

outcome run_seed(const scenario& given, uint64_t seed);

} // namespace pessoa::sim

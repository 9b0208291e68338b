// The faults of `dev run` over time: read from a scenario file of the simulator, or drawn from a seed.
#pragma once

#include "schema/seams/random.hpp"
#include "tools/dev/faults/fault.hpp"

#include <map>

namespace pessoa::dev {

struct fault_step {
  std::chrono::milliseconds at{}; // from the start of the command
  fault what;
};

struct dev_scenario {
  int64_t nodes = 1;
  int64_t topics = 0, partitions = 3; // t1, t2, ... to create
  std::map<std::string, std::string> node_settings, topic_settings;
  std::vector<std::string> sites;
  std::vector<fault_step> steps;    // in order of time
  std::vector<std::string> ignored; // keys that only the simulator can follow
};

// Errors: those of read_toml_file(); invalid_argument, with the file and the line.
result<dev_scenario> read_scenario(const std::string& path);
// A file that read_scenario() reads back, without the topics.
std::string scenario_text(const dev_scenario& scenario);

// Endless steps, each of which strikes one node and ends before the next. They depend on the seed and the count of nodes only.
class chaos_steps {
public:
  chaos_steps(uint64_t seed, int nodes) : random_(seed), nodes_(nodes) {}
  fault_step next();

private:
  int between(int low, int high); // both included

  seeded_random random_;
  int nodes_;
  std::chrono::milliseconds calm_until_{1000};
};

} // namespace pessoa::dev

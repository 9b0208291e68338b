// The bare pump, with which nodes are compared: a process that moves bytes from a socket into a file and syncs it, and another
// that sends them. Both run as children of the benchmark's own binary.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace pessoa::bench {

// To be asked first by main(): the exit status, when this process was started as one of the two.
std::optional<int> pump_main(int argc, char** argv);

struct pump_figures {
  double seconds = 0; // from a pump's first byte to the end of its sync; the slowest counts
  double cpu_seconds = 0;
};
// `count` pumps at once, each moving `bytes` into a file of its own below `directory`. Throws when one fails.
pump_figures run_pumps(int count, const std::string& directory, uint64_t bytes);

} // namespace pessoa::bench

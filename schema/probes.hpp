// Probes: named places that a good set of simulated seeds must reach (docs/internals/simulator.md). In the product
// PESSOA_PROBE("...") is nothing. Libraries built with PESSOA_PROBES, which only the simulator links, count them.
#pragma once

#ifdef PESSOA_PROBES
#  include <cstdint>
#  include <map>
#  include <string_view>

namespace pessoa {

// How often each probe was passed since it was last cleared. For one thread.
inline std::map<std::string_view, uint64_t>& passed_probes() {
  static std::map<std::string_view, uint64_t> counts;
  return counts;
}

} // namespace pessoa

#  define PESSOA_PROBE(name) ((void)++::pessoa::passed_probes()[name])
#else
#  define PESSOA_PROBE(name) ((void)0)
#endif

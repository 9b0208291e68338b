#include "simulations/world/sites.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "simulations/world/streams.hpp"

#include <algorithm>

namespace pessoa::sim {

void site_layout::add_flags(size_t index, std::map<std::string, std::string>& flags) const {
  if (!racks.empty()) flags.emplace("rack", rack_of(index));
  if (round_trip > 0) flags.emplace("round-trip", joined(round_trip / millisecond, "ms"));
}

std::string site_layout::rack_of_client(uint64_t seed, std::string_view name) const {
  const auto salt = joined("rack of ", name);
  seeded_random random{seed ^ (uint64_t{crc32c(as_bytes(salt))} << 32U)};
  return racks.empty() || chance(random, 10) ? std::string{} : racks[random.below(racks.size())];
}

std::optional<std::string> site_layout::objection(size_t nodes) const {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_'
           || c == '.';
  };
  if (racks.size() > nodes) return joined(racks.size(), " sites need at least as many nodes");
  for (const auto& name : racks)
    if (name.empty() || name.size() > 64 || !std::ranges::all_of(name, is_plain))
      return "the name of a site has 1 to 64 letters, digits, '-', '_' and '.'";
  if (round_trip < 0 || round_trip > 250 * millisecond || round_trip % millisecond != 0)
    return "round_trip is from 0ms to 250ms, in whole milliseconds";
  if (round_trip > 0 && racks.size() < 2) return "round_trip lies between sites: name at least two in sites";
  return std::nullopt;
}

} // namespace pessoa::sim

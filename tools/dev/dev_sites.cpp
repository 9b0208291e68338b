#include "tools/dev/dev_sites.hpp"

#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::dev {

result<std::vector<std::string>> parse_site_names(const std::string& text) {
  constexpr size_t sites_max = 9;
  std::vector<std::string> out;
  for (size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find(',', begin), text.size());
    auto name = text.substr(begin, end - begin);
    if (!check_topic_name(name))
      return error{ec::invalid_argument,
                   pessoa::quoted(name) + " is no name of letters, digits, '.', '_' and '-'"};
    if (std::ranges::count(out, name) > 0) return error{ec::invalid_argument, name + " is named twice"};
    out.push_back(std::move(name));
    begin = end + 1;
  }
  if (out.size() < 2 || out.size() > sites_max)
    return error{ec::invalid_argument, "give 2 to 9 names, such as east,west,north"};
  return out;
}

result<std::chrono::milliseconds> parse_round_trip(const std::string& text) {
  PESSOA_TRY(const auto length, program::parse_duration(text));
  if (length > std::chrono::milliseconds{250})
    return error{ec::invalid_argument, "a round trip is at most 250ms"};
  return length;
}

void add_site_flags(program::command verb, site_options& into) {
  verb.add_parsed("--sites", into.sites, parse_site_names,
                  "Spread the nodes over these racks in turn, such as east,west,north; implies --faults");
  verb.add_parsed("--round-trip", into.round_trip, parse_round_trip,
                  "Delay the traffic between two sites by this much, there and back (0ms)");
  verb.add_text("--leader-rack", into.leader_rack, "The site whose replicas lead");
}

result<void> spread_over_sites(const site_options& options, dev_cluster& cluster) {
  if (!options.sites.empty()) cluster.sites = options.sites;
  if (cluster.sites.empty()) {
    if (!options.round_trip && !options.leader_rack) return {};
    return {ec::invalid_argument, "--round-trip and --leader-rack need sites: add --sites east,west,north"};
  }
  cluster.with_faults = true;
  if (options.round_trip) cluster.settings["round-trip"] = std::to_string(options.round_trip->count()) + "ms";
  if (options.leader_rack) cluster.settings["leader-rack"] = *options.leader_rack;
  std::erase_if(cluster.settings,
                [](const auto& entry) { return entry.first == "leader-rack" && entry.second.empty(); });
  const auto leading = cluster.settings.find("leader-rack");
  if (leading == cluster.settings.end() || std::ranges::count(cluster.sites, leading->second) > 0) return {};
  return {ec::invalid_argument, "the leader rack " + pessoa::quoted(leading->second)
                                    + " is no site: give --leader-rack with one of "
                                    + program::join(cluster.sites, ", ")};
}

std::chrono::milliseconds round_trip_of(const dev_cluster& cluster) {
  const auto given = cluster.settings.find("round-trip");
  if (cluster.sites.empty() || given == cluster.settings.end()) return {};
  const auto length = parse_round_trip(given->second);
  return length ? *length : std::chrono::milliseconds{}; // the node refuses it
}

} // namespace pessoa::dev

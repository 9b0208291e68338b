// The flags of `dev up` and `dev run` that spread a cluster over sites.
#pragma once

#include "services/program/command.hpp"
#include "tools/dev/dev_cluster.hpp"

namespace pessoa::dev {

struct site_options {
  std::vector<std::string> sites; // empty: not said
  std::optional<std::chrono::milliseconds> round_trip;
  std::optional<std::string> leader_rack;
};

// "east,west,north" and "80ms". Error: invalid_argument.
result<std::vector<std::string>> parse_site_names(const std::string& text);
result<std::chrono::milliseconds> parse_round_trip(const std::string& text);

void add_site_flags(program::command verb, site_options& into);

// A cluster keeps what the options do not say. Error: invalid_argument.
result<void> spread_over_sites(const site_options& options, dev_cluster& cluster);

// Between two of its sites; 0 if it has none.
std::chrono::milliseconds round_trip_of(const dev_cluster& cluster);

} // namespace pessoa::dev

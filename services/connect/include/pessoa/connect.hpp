// Connectors of one's own: a program registers them, and gets the verbs of `pessoa connect`.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "pessoa/connect/settings.hpp"

namespace pessoa::connect {

// Connector types by their name in the TOML file. A connector's constructor reads its settings and does nothing else.
struct registry {
  std::map<std::string, std::function<std::unique_ptr<source>(settings&)>> sources;
  std::map<std::string, std::function<std::unique_ptr<sink>(settings&)>> sinks;

  template <class Connector>
  void add(const std::string& type) {
    auto make = [](settings& given) { return std::make_unique<Connector>(given); };
    if constexpr (std::is_base_of_v<source, Connector>)
      sources[type] = make;
    else
      sinks[type] = make;
  }
};

// run, check, status and reset. Returns the exit status.
int run_command(int argc, const char* const* argv, const registry& types);

} // namespace pessoa::connect

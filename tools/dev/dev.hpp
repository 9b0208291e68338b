// Shared by the files of `pessoa dev`.
#pragma once

#include "services/program/command.hpp"
#include "tools/dev/dev_cluster.hpp"

namespace pessoa::dev {

void add_dev(program::command root, program::invocation& inv);
void add_dev_faults(program::command dev, program::invocation& inv);
void add_dev_run(program::command dev, program::invocation& inv);
void add_dev_serve(program::command dev, program::invocation& inv);

void add_dev_name(program::command verb, std::optional<std::string>& name);

// The cluster that a verb means: that of --name, else that of PESSOA_DEV, else "dev". It need not exist.
struct chosen_cluster {
  std::string name;
  program::profile_store store;

  [[nodiscard]] result<dev_cluster> load() const { return load_dev_cluster(store, name); }
};
// Error: not_found (PESSOA_DEV leads nowhere).
result<chosen_cluster> choose_cluster(const program::console& term, const std::optional<std::string>& name);

// Before a change: "cluster NAME (ADDRESS)" on stderr.
void announce_dev(program::console& term, const dev_cluster& cluster);

} // namespace pessoa::dev

// Runs `pessoa dev` for one development cluster, as a child process and without a shell.
#pragma once

#include "services/program/profile.hpp"
#include "tools/console/api/sessions.hpp"

namespace pessoa::console {

class dev_commands {
public:
  // Null unless the chosen or selected profile is a development cluster.
  static std::shared_ptr<dev_commands> find(const program::connection_options& options,
                                            const program::console& term);
  dev_commands(program::profile_store store, std::string name);

  // The caller must be connected to the profile's cluster, and be allowed to alter it. Errors: not_found, denied.
  [[nodiscard]] client::result<void> check_caller(const session& caller) const;
  // The nodes as `pessoa dev status` lists them, "name" and "canCut".
  [[nodiscard]] client::result<program::json> status() const;
  // `pessoa dev WORDS`; returns its output. An error has the command's own message.
  client::result<std::string> run(std::vector<std::string> words) const;

private:
  const program::profile_store store_;
  const std::string name_, program_;
};

} // namespace pessoa::console

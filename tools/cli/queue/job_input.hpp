// How a program is told of its job: variables, and files in memory. docs/reference/command.md lists the variables.
#pragma once

#include "pessoa/queue.hpp"
#include "services/program/console.hpp"
#include "services/program/descriptor.hpp"

namespace pessoa::cli {

struct job_input {
  // A file and not a pipe: nobody has to feed it, and it is complete even if the worker dies.
  program::owned_descriptor value;
  program::owned_descriptor details; // PESSOA_JOB_FILE names it by this number
  program::environment variables;
  bool omits_variables = false;
  program::owned_descriptor errors{}; // its stderr; none: that of this process
};

class job_inputs {
public:
  // The arguments share the room that exec has for variables.
  job_inputs(std::string queue, program::environment inherited, const std::vector<std::string>& arguments);

  // Error: internal (no memory or descriptor is left).
  [[nodiscard]] result<job_input> make(const client::received& job, int64_t deliveries) const;

private:
  std::string queue_;
  program::environment inherited_;
  size_t variable_bytes_max_ = 0;
};

} // namespace pessoa::cli

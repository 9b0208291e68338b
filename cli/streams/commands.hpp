// The subcommands of `pessoa streams`.
#pragma once

#include "cli/connection.hpp"

namespace pessoa::cli {

// As fail(), for an error that only the cluster's state shows: it is no mistake in the command line.
inline int fail_at_runtime(console& term, const client::error& e) {
  const int status = fail(term, e);
  return status == exit_usage ? exit_failed : status;
}

void add_streams_run(command root, invocation& inv);
void add_streams_administration(command root, invocation& inv); // describe, reset

} // namespace pessoa::cli

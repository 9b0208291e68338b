// The flags and the life of a worker of `pessoa sql`.
#pragma once

#include "pessoa/streams/run.hpp"
#include "schema/host_port.hpp"
#include "services/program/connection.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/metrics_output.hpp"

namespace pessoa::cli {

struct worker_flags {
  program::connection_options connection;
  streams::settings settings;
  std::map<std::string, std::string> client_settings;
  std::optional<host_port> metrics_address;
  program::metrics_output report; // may be empty
};

// `about_memory` is the help of --memory.
void add_worker_flags(program::command app, worker_flags& flags, const char* about_memory);

// Error also: invalid_config, for --client-config.
client::result<client::cluster> connect(const worker_flags& flags, program::console& term);

// The flags' `report`, or a page at their address, which lives as long as the result. Empty without either.
result<program::metrics_output> open_metrics(const worker_flags& flags, program::console& term);

// Works until a signal comes or `stop` is requested, and prints the totals. It calls the flags' on_metrics and `report`.
client::result<void> run_worker(const streams::topology& app, const client::cluster& cluster,
                                const worker_flags& flags, program::console& term,
                                const program::interrupts& signals, std::stop_source stop = {});

} // namespace pessoa::cli

// The HTTP listener of connectors: metrics, and the pages of sinks.
#pragma once

#include "services/connect/command/verbs.hpp"
#include "services/program/metrics_page.hpp"

namespace pessoa::connect {

// Empty if no sink has pages. Requires: `o` has an address, and the cluster outlives the result.
pessoa::result<program::metrics_page::page_maker> pages_of_sinks(program::console& term,
                                                                 const command_options& o,
                                                                 const config_file& config,
                                                                 const client::cluster& cluster);

// Null without --http-listen. Says where it listens.
pessoa::result<std::unique_ptr<program::metrics_page>>
start_listener(program::console& term, const command_options& o, program::metrics_page::page_maker pages);

[[nodiscard]] std::string url_of(const program::metrics_page& page, const command_options& o);

} // namespace pessoa::connect

// The table into which a new aggregate of a stream writes, as after a reset. No result replaces a row with another key.
#pragma once

#include "services/program/console.hpp"
#include "services/query/query.hpp"

namespace pessoa::cli {

// Deletes the rows that the application has written before its reset. It leaves the table alone if another application is
// writing it. Error: invalid_config, if the rows may be those of somebody else.
client::result<void> delete_earlier_results(const client::cluster& cluster, const std::string& application,
                                            const std::string& target, program::console& term);

} // namespace pessoa::cli

// The table into which a new aggregate of a stream writes, as after a reset. No result replaces a row with another key.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/console.hpp"
#include "services/query/query.hpp"

namespace pessoa::cli {

// Nothing tells who has written a row, so only the user can decide.
enum class earlier_results : uint8_t { refuse, keep, remove };
pessoa::result<earlier_results> parse_earlier_results(std::string_view text);

// Error: invalid_config, if it refuses and the table has rows.
client::result<void> settle_earlier_results(const client::cluster& cluster, const std::string& application,
                                            const std::string& target, earlier_results choice,
                                            program::console& term);

} // namespace pessoa::cli

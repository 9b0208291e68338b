// Checks the table into which a new grouping query writes, as after a reset: no result replaces a row with another key.
#pragma once

#include "services/query/query.hpp"
#include "services/schemas/record_schemas.hpp"

namespace pessoa::cli {

// Warns if the table has rows. Error: invalid_config, if one has empty text in a key that the plan writes as null.
client::result<void> check_earlier_results(const client::cluster& cluster, const sql::plan& plan,
                                           const std::string& target, const schemas::record_schemas& schemas,
                                           program::console& term);

} // namespace pessoa::cli

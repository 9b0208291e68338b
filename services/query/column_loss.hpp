// The message of a continuous query when a column that it reads has left its topic's description, as after a rename.
#pragma once

#include "pessoa/error.hpp"
#include "services/sql/planner/read_columns.hpp"

namespace pessoa::query {

// Error: invalid_config, with a remedy. `target` and `application` do not matter for a view.
client::result<void> report_column_losses(const sql::plan& of, const sql::read_columns& columns,
                                          const std::string& application, const std::string& target,
                                          const std::function<void(const std::string&)>& warn);

} // namespace pessoa::query

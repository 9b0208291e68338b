// Describes the JSON that row_encoder writes for a table, for the readers of its topic. No I/O.
#pragma once

#include "services/connect/connectors/postgres/captured_tables.hpp"
#include "services/types/description.hpp"

namespace pessoa::connect {

// Without `with_key`, the records get other keys than row_encoder's.
types::record_description describe_records(const captured_table& table, bool with_key);

} // namespace pessoa::connect

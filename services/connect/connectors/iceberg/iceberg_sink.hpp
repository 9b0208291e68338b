// The sink that keeps each topic as an Iceberg table. docs/reference/connectors/iceberg-sink.md
#pragma once

#include "services/connect/connectors/iceberg/lake.hpp"

namespace pessoa::connect::iceberg {

// These are for `pessoa lake`. They require: the sink is of the type iceberg.
[[nodiscard]] lake& lake_of(sink& destination);
// Error: blocked, if the table was filled in another way than the sink would fill it now.
result<void> check_table_kind(sink& destination, const table& of, const client::topic_info& topic);

} // namespace pessoa::connect::iceberg

// The sink that keeps each topic as an Iceberg table. docs/reference/connectors/iceberg-sink.md
#pragma once

#include "services/connect/connectors/iceberg/lake.hpp"

namespace pessoa::connect::iceberg {

// For `pessoa lake`. Requires: the sink is of the type iceberg.
[[nodiscard]] lake& lake_of(sink& destination);

} // namespace pessoa::connect::iceberg

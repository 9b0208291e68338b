// Loads the Parquet module at its first use, so that everything else runs without it.
#pragma once

#include "pessoa/connect/connector.hpp"
#include "services/connect/connectors/iceberg/parquet_api.hpp"

namespace pessoa::connect::iceberg {

// From any thread. Error: blocked.
result<const parquet_library*> load_parquet();

} // namespace pessoa::connect::iceberg

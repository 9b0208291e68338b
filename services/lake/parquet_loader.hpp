// Loads the Parquet module at its first use, so that everything else runs without it.
#pragma once

#include "services/lake/parquet_api.hpp"
#include "services/lake/results.hpp"

namespace pessoa::lake {

// From any thread. Error: blocked.
result<const parquet_library*> load_parquet();

} // namespace pessoa::lake

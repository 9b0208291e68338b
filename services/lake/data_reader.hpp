// Reads the rows of one Parquet file, which another writer may have made.
#pragma once

#include "services/lake/table.hpp"

#include <functional>

namespace pessoa::lake {

// The visitor may take the row's cells.
using row_visitor = std::function<result<void>(int64_t position, row& values)>;

// Visits all rows of a data or delete file, also the deleted ones, with these columns. Fields are matched by their ids, and
// one that the file lacks is NULL.
result<void> read_rows(const table& of, const data_file& file, const fields& columns,
                       const row_visitor& visit);

} // namespace pessoa::lake

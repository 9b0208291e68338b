// The sink that keeps each topic as an Iceberg table. docs/reference/connectors/iceberg-sink.md
#pragma once

#include "services/lake/lake.hpp"
#include "services/lake/table_comparison.hpp"

namespace pessoa::lake {

// These are for `pessoa lake`. They require: the sink is of the type iceberg.
[[nodiscard]] lake& lake_of(connect::sink& destination);
// Error: blocked, if the table was filled in another way than the sink would fill it now.
result<row_rules> find_row_rules(connect::sink& destination, const table& of,
                                 const client::topic_info& topic);

std::unique_ptr<connect::sink> make_iceberg_sink(connect::settings& given);

} // namespace pessoa::lake

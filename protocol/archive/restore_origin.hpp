// Where a partition continues when nothing but its objects is left. docs/internals/protocols/backup.md
#pragma once

#include "protocol/archive/object_format.hpp"
#include "schema/records/metadata_records.hpp"

namespace pessoa::protocol {

[[nodiscard]] partition_origin origin_after(const object_header& newest);

} // namespace pessoa::protocol

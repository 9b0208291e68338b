// The record partitions_changed to its wire form and back. Topics and equal deltas are stored once.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/wire/metadata.capnp.h"

namespace pessoa::wire {

void write_partition_deltas(const partitions_changed& record, PartitionsChanged::Builder out);
// Error: corrupt_data, if the lists do not fit each other.
result<partitions_changed> read_partition_deltas(PartitionsChanged::Reader in);

} // namespace pessoa::wire

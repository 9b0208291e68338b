// A request for compaction, and its progress, on the wire.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/compaction_progress.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

void write_compaction_requested(const compaction_requested& record, CompactionRequested::Builder out);
// Error: invalid_argument, for too many targets or a value out of range.
result<compaction_requested> read_compaction_requested(CompactionRequested::Reader in);

void write_compaction_progress(const compaction_progress& progress, CompactionProgress::Builder out);
compaction_progress read_compaction_progress(CompactionProgress::Reader in);

} // namespace pessoa::wire

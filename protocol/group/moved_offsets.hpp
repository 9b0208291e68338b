// Keeps a worker's mark in the metadata of an offset that somebody else moves.
//
// The worker's copy of a table keeps its keys, so the worker must learn where it really was.
// Pure. docs/internals/protocols/compaction.md
#pragma once

#include "protocol/group/requests.hpp"

#include <string>

namespace pessoa::protocol {

// The metadata to store for a commit from outside the group. Metadata of the committer's own is stored as it is.
std::string metadata_after_move(const fetched_offset& before, const offset_to_commit& wanted);

} // namespace pessoa::protocol

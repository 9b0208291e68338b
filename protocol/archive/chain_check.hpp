// Checks that the bucket has every object on a path, with a sound header and its whole length, and that no offsets lie between
// them. It reads no blocks and no listing. docs/internals/protocols/backup.md
#pragma once

#include "protocol/archive/sign_of_life.hpp"
#include "schema/records/archive_contents.hpp"
#include "schema/seams/object_store.hpp"

namespace pessoa::protocol {

// Checks up to `objects_max` more objects at once, with one or two small reads for each. It answers once, on a thread of the
// store, which must outlive it. Requires: !check.is_finished(), check.next >= 0, objects_max > 0. Errors: those of the store,
// unsupported_version.
void continue_chain_check(object_store& store, const archive_id& archive, chain_check check,
                          size_t objects_max, object_store::answer<chain_check> done);

// Adds a gap behind the newest object of a finished check if a sign of life says that the uploads went further. The gap's first
// number is above `check.newest`. `newest` must be read after the sign, because the archive's cluster may run.
void check_chain_end(chain_check& check, const archive_id& archive, const signed_upload& said,
                     const partition_origin& newest);

} // namespace pessoa::protocol

// For a destination whose schema store does not follow the source's.
#pragma once

#include "services/mirror/mirror_context.hpp"

namespace pessoa::mirror {

// Tells that store which of its ids mean the same at the source. Without this note, readers trust only the ids that were
// copied or imported.
client::result<void> note_mirrored_ids(mirror_context& mirror, const source_metadata& source);

} // namespace pessoa::mirror

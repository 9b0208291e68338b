// Copies the partitions that one broker of the source leads. Each fetch overlaps the writing of the one before.
#pragma once

#include "services/mirror/mirror_context.hpp"

namespace pessoa::mirror {

// Returns when the mirror stops.
void copy_from_broker(mirror_context& mirror, int32_t broker);

} // namespace pessoa::mirror

// Compares the last records of a copy with those that its source has at the same offsets. Pure, but for the two readers.
#pragma once

#include "services/mirror/copied_batches.hpp"

#include <functional>

namespace pessoa::mirror {

// Committed batches, from the one that has this offset.
using tail_reader = std::function<client::result<copied_batches>(int64_t from)>;

inline constexpr int64_t first_compared_offsets = 16;

struct tail_comparison {
  std::optional<int64_t> differs_at;
  int32_t last_epoch = -1; // the source's, of its batch that ends where the copy does
};

// Both logs have the offsets [start, end). It reads back from the end until it has found a record that both have, or for
// 65,536 offsets. Compaction removes records on each side by itself, so with it a missing record is no difference.
client::result<tail_comparison> compare_tails(const tail_reader& copy, const tail_reader& source,
                                              int64_t start, int64_t end, bool is_compacted);

} // namespace pessoa::mirror

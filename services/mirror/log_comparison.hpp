// Reads a partition in both clusters, to find records that its copy lacks.
#pragma once

#include "services/mirror/mirror_context.hpp"
#include "services/mirror/tail_comparison.hpp"

namespace pessoa::mirror {

// Records that are in the source's bucket come only to a fetch that waits. One that does not wait still starts their download.
enum class bucket_wait : uint8_t { none, patient };

// Some committed batches from this offset on; none at the end. Error also: timed_out, if they do not come.
client::result<copied_batches> read_at_source(mirror_context& mirror, const source_place& place, int64_t from,
                                              bucket_wait wait = bucket_wait::patient);
// The batch with this offset, or the next one; none at the end. Errors: the same.
client::result<std::optional<log_anchor>> read_anchor(mirror_context& mirror, const source_place& place,
                                                      int64_t at, bucket_wait wait);

// As compare_tails().
client::result<tail_comparison> compare_with_source(mirror_context& mirror, const client::topic_info& copy,
                                                    const source_place& place, int64_t start, int64_t end,
                                                    bool is_compacted, bucket_wait wait);

// Whether a promoted copy has the source's last record. Both may have been written since the promotion.
client::result<bool> has_last_record(mirror_context& mirror, const client::topic_info& copy,
                                     const source_place& place);

// The timestamp of the source's last committed batch in [start, end), if one is found.
client::result<std::optional<int64_t>> last_time_between(mirror_context& mirror, const source_place& place,
                                                         int64_t start, int64_t end, bucket_wait wait);

} // namespace pessoa::mirror

// Reads batches for a backup, and restores them. On the loop; each call is repeated through failovers.
//
// Error of those with a topic_info: not_found, if the topic was deleted and created again since it was read.
#pragma once

#include "client/backup/cut_contents.hpp"
#include "client/rpc/engine.hpp"
#include "pessoa/admin.hpp"
#include "schema/base/bytes.hpp"
#include "schema/batch/batch_filter.hpp"

namespace pessoa::client {

[[nodiscard]] error topic_replaced(const std::string& name);

struct fetched_batches {
  std::vector<uint8_t> data;
  std::vector<aborted_range> left_out; // aborted, or open at the cut
  deletion_marks marks = {};
};

// Whole batches from the one that has `from`: about `bytes_max`, and at least one. `open`: of a cut. Requires: `from` is below
// the end of that cut, or else below a last stable offset. Error also: offset_out_of_range.
kj::Promise<result<fetched_batches>> fetch_batches(engine& core, const topic_info& topic, int32_t partition,
                                                   int64_t from, uint32_t bytes_max,
                                                   const std::vector<aborted_range>& open);
// Whether compaction has removed records from this batch, or between `from` and it.
[[nodiscard]] inline bool lacks_records(const batch_header& header, offset from) {
  return header.base_offset > from || has_lost_records(header);
}
// Any thread. `from` is that of the fetch.
[[nodiscard]] committed_batches committed_part(fetched_batches fetched, int64_t from);

// Later calls use metadata that has the change at this index.
void see_change(engine& core, int64_t index);

// Admin.beginRestore, restoreBatches and finishRestore of client.capnp.
kj::Promise<result<topic_info>> begin_restore(engine& core, const new_topic& topic, uint64_t source,
                                              const std::vector<topic_origin>& origins, bool mirror = false);
kj::Promise<result<bool>> restore_batches(engine& core, const topic_info& topic, int32_t partition,
                                          const bytes& batches);
kj::Promise<result<bool>> finish_restore(engine& core, const topic_info& topic);

} // namespace pessoa::client

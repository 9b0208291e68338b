// Turns stored batches into those that Kafka's clients expect in a Fetch response. The log stays as it is. Pure.
#pragma once

#include "api/front.hpp"
#include "schema/base/bytes.hpp"

namespace pessoa::kafka {

// Leaves out the batches whose records compaction has removed; kafka-go crashes on two of them in a row. If no other
// batch is left, the last one stays, so that the reader advances. Copies nothing unless it leaves something out.
[[nodiscard]] bytes without_empty_batches(bytes batches);

// Replaces a lone empty batch with a commit marker of no producer at its last offset, and returns anything else as it is.
// librdkafka takes a response without a record or a marker for a batch that is too large, and fails at the eleventh.
[[nodiscard]] bytes with_marker_for_empty_batch(bytes batches);

// For a client that would hand markers to its application as records: leaves them out, and empty batches too. If nothing is
// left, the result is a marker that covers them all, and whose record lies before `from`, so that the client skips it.
// No such marker can end at offset 0, so the result is then empty. Copies nothing unless it leaves something out.
[[nodiscard]] bytes without_markers(bytes batches, offset from);

struct translated_offsets {
  bytes batches;                 // empty: no record was left
  offset next{0};                // the first offset that was not looked at
  leader_epoch epoch = no_epoch; // of the last batch that was
};
// Rewrites records of the offsets topic, from offset `from` on, in Kafka's format: committed offsets get key version 1
// and value version 3, and keep their place and time. Other records, and offsets of deleted topics, are left out. It
// stops behind the batch with which the result outgrows the input. Errors: those of batch_reader.
result<translated_offsets> translate_offset_records(byte_view batches, offset from,
                                                    const actors::routing_snapshot& routes);

} // namespace pessoa::kafka

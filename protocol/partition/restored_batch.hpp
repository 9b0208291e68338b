// Whether a batch of a restore repeats the one that the log has at its offset. Pure.
#pragma once

#include "schema/batch/batch_filter.hpp"

namespace pessoa::protocol {

// `stored` has the first offset of `sent`. In a compacted topic it may have lost records since, or have got a delete horizon;
// then only its offsets can be compared.
[[nodiscard]] inline bool repeats_stored_batch(const batch_header& sent, const batch_header& stored,
                                               bool compacted) {
  // A restored batch has no producer, and a marker has one.
  if (stored.idempotent()) return false;
  if (compacted && is_gap(stored)) return true;
  if (stored.base_offset != sent.base_offset || stored.next_offset() != sent.next_offset()) return false;
  if (stored.crc == sent.crc) return true;
  return compacted
         && (stored.record_count < sent.record_count || (delete_horizon(stored) && !delete_horizon(sent)));
}

} // namespace pessoa::protocol

// Batches from a backup. Each names its offset, so a repeated one is recognised without a producer id, by any leader.
#include "protocol/partition/partition_leader.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

namespace pessoa::protocol {

effects partition_leader::restore(const produce_input& input, timestamp wall) {
  auto refuse = [&](const error& why) { return effects{answer_produce{input.id, why}}; };
  const auto& header = input.facts.header;
  PESSOA_ASSERT(input.level == acks::all && !header.idempotent());
  if (auto checked = check_epoch(input.known_epoch); !checked) return refuse(checked.error());
  if (failure_) return refuse(*failure_);
  if (!takes_restored_) {
    PESSOA_PROBE("late_restore_refused");
    return refuse({ec::denied, joined(to_string(key_), " is not being restored")});
  }
  const bool repeated = header.next_offset() <= log_end_;
  if (repeated && header.next_offset() <= high_watermark_)
    return {answer_produce{input.id, produced{header.base_offset, no_timestamp, log_start_, true}}};
  if (!repeated && header.base_offset != log_end_)
    return refuse({ec::offset_out_of_range, joined("a restored batch begins at offset ", header.base_offset,
                                                   ", and ", to_string(key_), " ends at ", log_end_)});
  auto admitted = check_not_cut_off();
  if (admitted) admitted = check_in_sync();
  if (admitted) admitted = check_room(waiting_produce::bookkeeping_bytes + (repeated ? 0 : header.size()));
  if (!admitted) return refuse(admitted.error());
  if (!repeated) return append(input, wall);
  waiting_.add({input.id, input.level, header, no_timestamp, input.deadline, true, false});
  return {};
}

} // namespace pessoa::protocol

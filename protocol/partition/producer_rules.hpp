// Decides whether a batch of an idempotent producer may be appended. Kafka's rules (KIP-98).
//
// Promises: a batch that is one of the last five is recognised, whatever was decided since; a gap is never
// let in. The state is schema's producer_table; only refused sequences are remembered here.
#pragma once

#include "schema/records/producer_table.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>

namespace pessoa::protocol {

// How many sequences lie from `from` to `to`, going up and over the wrap (2^31-1 is followed by 0). Requires:
// both >= 0.
int32_t sequence_distance(int32_t from, int32_t to);
// The sequence after `last`.
int32_t sequence_after(int32_t last);

// The batch of `table` that `header` repeats: same producer, epoch, first and last sequence. nullptr when
// none is.
const producer_batch* find_duplicate(const producer_table& table, const batch_header& header);

// Detects a transactional batch that has the sequences of another one: librdkafka reuses those of the batches that it drops
// at an abort, also if they are stored. `keeps_epoch`: the producer speaks the old protocol, and resends the same bytes.
// Error: invalid_transaction_state.
result<void> check_sequences_unused(const producer_table& table, const batch_facts& facts, bool keeps_epoch);

// May `header`, which repeats nothing, be appended behind what `table` knows? Batches without a producer
// always may. Errors: invalid_producer_epoch (older than known), out_of_order_sequence (a new epoch that does
// not begin at 0, or a sequence that does not follow the newest). An unknown producer may begin anywhere: its
// state may have expired. But see refused_sequences::defer_once().
result<void> admit(const producer_table& table, const batch_header& header);

// Whether `header` may have overtaken a batch that its client sent to a former leader: it is not its producer's next batch or
// an earlier one, and the producer is unknown or has a remembered batch from before `begin`, the start of the leader's epoch.
bool may_have_overtaken(const producer_table& table, const batch_header& header, offset begin);

// For an admitted batch that is known to have a predecessor: out_of_order_sequence if `table` has no batch of its producer.
result<void> check_predecessor(const producer_table& table, const batch_header& header);

// Sequences that were refused with "nothing was done, try again", per producer: the first one that must come
// again.
//
// Without it a refusal would end a producer with several batches in flight. An unknown producer's second
// batch would be accepted, and its first, when repeated, be out of order for ever (failures T9). A known
// producer would get the fatal out_of_order_sequence for a gap that the refusal itself made.
//
// Only liveness hangs on it, so it may forget: after `patience`, and bounded by `producers_max` (beyond it
// nothing new is noted).
class refused_sequences {
public:
  // Kafka's delivery.timeout.ms: later than that, the client has told its user that the batch failed.
  static constexpr duration patience = std::chrono::seconds{120};
  // A client has at most five batches in flight, and resends them in order. If more arrive behind a refused
  // sequence, the client has given that one up.
  static constexpr int followers_max = 5;

  // Notes that `header` was refused because of `why`. The earliest refused sequence of an epoch stays noted.
  void note(const batch_header& header, ec why, instant now, size_t producers_max);
  // Refuses batches behind a refused sequence, with the same code, until that sequence has come again.
  // After `followers_max` of them the code is out_of_order_sequence, which tells that a batch is not stored.
  [[nodiscard]] result<void> check(const batch_header& header, instant now);
  // For a batch that may have overtaken an earlier one. Clients resend a batch only when all earlier ones are done, so it is
  // refused (overloaded) the first time, and passes when it comes again.
  [[nodiscard]] result<void> defer_once(const batch_header& header, instant now, size_t producers_max);
  // `header` was admitted: its producer is where it was, or has begun a new epoch. From here on admit() knows
  // enough.
  void admitted(const batch_header& header);
  // Forgets what is older than `patience`.
  void expire(instant now);

  [[nodiscard]] size_t size() const { return first_.size(); }

private:
  struct mark {
    producer_epoch epoch;
    int32_t sequence = 0;
    ec why = ec::none;
    instant noted;
    int followers = 0; // refused since `noted`
  };
  std::map<producer_id, mark> first_;
};

} // namespace pessoa::protocol

// The last batch of each idempotent producer and partition on one connection, until it is acknowledged.
//
// A node may refuse a batch and become the leader before the next one arrives. That one must get a retriable error too.
// If it is stored, librdkafka reports the refused batch as delivered. If it is told out_of_order_sequence, librdkafka
// begins a new producer epoch, and doubles the batches in doubt on all its partitions.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <map>
#include <string_view>

namespace pessoa::protocol {

class unacknowledged_batches {
public:
  struct stream_key {
    size_t topic = 0; // hash of the name: a node that does not know a new topic yet has no id for it
    int32_t partition = 0;
    producer_id producer = no_producer;

    friend auto operator<=>(const stream_key&, const stream_key&) = default;
  };

  struct ticket {
    stream_key stream;
    uint64_t number = 0;                 // 0: the batch is not tracked
    bool follows_unacknowledged = false; // its sequence continues a batch that is in flight or was refused
  };

  // Beyond this many entries, those of refused batches are forgotten.
  static constexpr size_t entries_max = 16'384;

  // `header` is unchecked input.
  [[nodiscard]] ticket sent(std::string_view topic, int32_t partition, const batch_header& header);
  void stored(const ticket& batch);
  // Returns the error for the client: a retriable one instead of a gap that an earlier refusal has made.
  [[nodiscard]] error refused(const ticket& batch, error why);

private:
  struct last_batch {
    uint64_t number = 0;
    producer_epoch epoch;
    int32_t next_sequence = 0;
    bool refused = false;
  };

  std::map<stream_key, last_batch> last_;
  uint64_t sent_ = 0;
  size_t prune_at_ = entries_max;
};

} // namespace pessoa::protocol

// The batches that the client of one connection has to send again.
//
// A node may refuse a batch and become the leader before the next one arrives, which then has a gap before it. If librdkafka is told
// out_of_order_sequence for that, it begins a new producer epoch, and doubles the batches in doubt on all its partitions.
#pragma once

#include "protocol/partition/producer_rules.hpp"

#include <map>

namespace pessoa::api {

class pending_resends {
public:
  using partition = std::pair<topic_id, int32_t>;

  void stored(const partition& at, const batch_header& header);
  // Returns the error for the client: a retriable one instead of a gap that an earlier refusal has made.
  error refused(const partition& at, const batch_header& header, error why, instant now);

private:
  std::map<partition, protocol::refused_sequences> refused_;
};

} // namespace pessoa::api

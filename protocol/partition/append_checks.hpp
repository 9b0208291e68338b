// The checks of a batch that depend on its topic; schema's validate_batch does the others before.
//
// In Kafka's order (docs/internals/formats/record-batch.md): size, then the batch's kind, then the records'
// times. The producer's sequence is judged after that (producer_rules.hpp).
#pragma once

#include "protocol/partition/requests.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/topic_config.hpp"

#include <optional>

namespace pessoa::protocol {

// Errors: message_too_large, invalid_record (transactional without a producer; LogAppendTime on a topic with CreateTime),
// invalid_timestamp. `wall` is the node's time; a record without a time passes. Requires: facts of
// validate_batch.
result<void> check_append(const batch_facts& facts, const topic_config& config, timestamp wall);

// In place of that, for the dead letters of a queue. Error: invalid_config.
result<void> check_dead_letter_target(const topic_config& config);

// The changes to the batch's header before it is appended.
struct stamping {
  bool append_time = false;               // LogAppendTime: the node's time replaces the records'
  std::optional<timestamp> max_timestamp; // CreateTime, and the header's maximum was wrong
};
stamping stamping_for(const batch_facts& facts, const topic_config& config);

// The level that a write waits for.
[[nodiscard]] acks effective_acks(acks asked, const topic_config& config);

} // namespace pessoa::protocol

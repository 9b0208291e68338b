// One batch that a client wants stored, and the checks that need no partition.
#pragma once

#include "actors/client_requests.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::api {

struct produce_request {
  partition_key to;
  // The node stamps the batch's header in place, perhaps on another thread: do not read it afterwards.
  std::shared_ptr<uint8_t[]> batch;
  size_t size = 0;
  std::shared_ptr<void> charge; // the batch's share of a memory budget; released with it
  int16_t acks = -1;            // as the client sent it
  instant deadline;
  std::optional<leader_epoch> known_epoch;
  bool kafka_checks = false;   // Kafka's errors for a malformed batch, and its demand for base offset 0
  bool zstd_allowed = true;    // old versions of Kafka's protocol do not know it
  bool adds_partition = false; // a transactional batch adds its partition to the transaction (KIP-890)
  bool follows_unacknowledged = false; // as in protocol::produce_input
  // As Kafka's request has named it, perhaps as empty; valid during front::produce(). Our own protocol names none.
  std::optional<std::string_view> transactional_id = {};
  peer::write_origin relayed_for = {};                                 // see front::origin()
  std::shared_ptr<const actors::append_condition> condition = nullptr; // requires front::prepare_lookups()
};

// Checks in Kafka's order (docs/internals/formats/record-batch.md): the batch's form, codec, size, checksum and records, then
// acks. The command has no `reply` yet. If one record is at fault, `wrong_record` gets its index.
// Errors: invalid_record, unsupported_compression, invalid_required_acks, and those of validate_batch.
result<std::shared_ptr<actors::produce_command>>
make_produce_command(produce_request request, const topic_config& config, int32_t& wrong_record);

} // namespace pessoa::api

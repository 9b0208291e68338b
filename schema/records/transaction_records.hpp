// The records of the topic that holds transactions. One record is the whole state of a transactional id.
// Format: docs/internals/formats/transactions.md.
#pragma once

#include "schema/batch/marker.hpp"
#include "schema/records/table_view.hpp"

#include <set>
#include <string>
#include <variant>
#include <vector>

namespace pessoa {

struct producer_identity {
  producer_id producer = no_producer;
  producer_epoch epoch{-1};
  friend bool operator==(const producer_identity&, const producer_identity&) = default;
};

// A decision that some participants have not acknowledged.
struct owed_marker {
  transaction_marker marker;
  std::set<partition_key> participants;
  friend bool operator==(const owed_marker&, const owed_marker&) = default;
};

enum class transaction_result : uint8_t {
  none,
  committed,
  aborted, // by its producer
  fenced,  // aborted by a timeout, an operator or InitProducerId
};

struct transaction_record {
  std::string id;
  producer_identity current = {};  // none: the next InitProducerId assigns a new producer id
  producer_identity previous = {}; // that asked for the last decision; none: a new instance did
  transaction_result last_result = transaction_result::none;
  int32_t timeout_ms = 0;
  timestamp started = no_timestamp; // -1: no transaction is known to be open
  timestamp used = no_timestamp;    // by a producer, for the last time
  bool old_protocol = false;        // the open transaction has added its participants itself
  int64_t number = 1;               // of the next decision
  std::set<partition_key> registered = {};
  metadata_index known_at{-1};        // the topics of all participants were created at or below it
  std::vector<owed_marker> owed = {}; // by number
  friend bool operator==(const transaction_record&, const transaction_record&) = default;
};
struct transaction_removed {
  std::string id;
  friend bool operator==(const transaction_removed&, const transaction_removed&) = default;
};
// Carries no data. Once it is committed, its writer is known to have led the partition until then.
struct transaction_barrier {
  friend bool operator==(const transaction_barrier&, const transaction_barrier&) = default;
};
// All producer ids were replaced after the losses of this partition that have this checksum.
struct losses_handled {
  uint32_t checksum = 0;
  friend bool operator==(const losses_handled&, const losses_handled&) = default;
};

using transaction_log_record =
    std::variant<transaction_barrier, losses_handled, transaction_record, transaction_removed>;

keyed_record encode_transaction_record(const transaction_log_record& record);
// Errors: corrupt_data, unsupported_version (of a newer release).
result<transaction_log_record> decode_transaction_record(byte_view key, std::optional<byte_view> value);

} // namespace pessoa

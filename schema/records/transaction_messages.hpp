// The messages between a transaction coordinator and a participant: a partition's leader, or a group coordinator.
//
// The producer id names the coordinator. Each message goes to the node that leads its receiver now, may be lost, and is
// repeated by the side that waits (docs/internals/protocols/transactions.md).
#pragma once

#include "schema/batch/marker.hpp"

#include <string>
#include <variant>
#include <vector>

namespace pessoa::peer {

// The client behind a transactional write, whose right to the transactional id the coordinator checks.
struct write_origin {
  std::string principal = {}; // empty: the client may do everything
  std::string host = {};
  friend bool operator==(const write_origin&, const write_origin&) = default;
};

// -- to the coordinator ---

struct grant_request {
  producer_epoch epoch{-1};
  bool adds = false; // the write is of version 2, and adds its participant
  uint64_t token = 0;
  metadata_index index{-1}; // that the participant's node has applied
  int64_t last_number = 0;  // of the producer's last marker there
  write_origin origin = {};
  std::string owner = {}; // of the participant's topic: the transactional id must be one of its own
  friend bool operator==(const grant_request&, const grant_request&) = default;
};
// All markers up to this number are committed.
struct markers_committed {
  int64_t number = 0;
  friend bool operator==(const markers_committed&, const markers_committed&) = default;
};
// This transaction is open at the participant.
struct open_inquiry {
  producer_epoch epoch{-1};
  offset first{0};
  int64_t last_number = 0;
  friend bool operator==(const open_inquiry&, const open_inquiry&) = default;
};
// An operator wants the open transaction of this epoch aborted.
struct abort_request {
  producer_epoch epoch{-1};
  bool outdated = false; // no operator asks: the participant knows a later epoch, and has refused a write
  friend bool operator==(const abort_request&, const abort_request&) = default;
};

// -- to the participant ---

struct grant_answer {
  uint64_t token = 0;
  ec refusal = ec::none;
  int64_t number = 0;
  std::vector<transaction_marker> owed = {}; // to be appended first
  friend bool operator==(const grant_answer&, const grant_answer&) = default;
};
struct write_markers {
  std::vector<transaction_marker> owed; // by number
  friend bool operator==(const write_markers&, const write_markers&) = default;
};
struct unknown_transaction {
  open_inquiry asked;
  friend bool operator==(const unknown_transaction&, const unknown_transaction&) = default;
};

struct transaction_message {
  using content = std::variant<grant_request, markers_committed, open_inquiry, abort_request, grant_answer,
                               write_markers, unknown_transaction>;

  partition_key participant;
  producer_id producer = no_producer;
  content what;
  leader_epoch participant_epoch = no_epoch; // of a question, and repeated in its answer
  leader_epoch coordinator_epoch = no_epoch; // of a coordinator's message

  [[nodiscard]] bool is_for_participant() const {
    return std::holds_alternative<grant_answer>(what) || std::holds_alternative<write_markers>(what)
           || std::holds_alternative<unknown_transaction>(what);
  }
  friend bool operator==(const transaction_message&, const transaction_message&) = default;
};

} // namespace pessoa::peer

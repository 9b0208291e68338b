// The lookups and conditional appends that wait at a partition's leader, and the order of their steps. Pure.
//
//   read     confirm the leader -> look up at the high watermark -> deliver
//   append   wait until the key's last record is committed -> look up -> append, if no record of the key has come since
//                                                                     -> confirm the leader -> refuse
//
// A lookup that meets a transaction without an outcome is repeated after that. One that meets a record beyond the retention is
// repeated after its removal. docs/internals/protocols/index.md
#pragma once

#include "protocol/index/expiry.hpp"
#include "protocol/index/recent_keys.hpp"

#include <map>
#include <set>

namespace pessoa::protocol {

struct key_step {
  enum class kind : uint8_t {
    confirm, // await_offsets(), then say confirmed()
    look_up, // once the index has reached `position`; then say looked_up() or failed()
    expire,  // remove the records below `position`: from the followers, and then from this log
    // Each of the rest ends the request.
    deliver, // the last lookup's answer
    append,
    refuse,          // the key's newest record is at `position`
    index_is_behind, // the time is over, and the index has not reached `position`
    transaction_is_open,
    expiry_is_held,      // by a transaction that is open from `position` on
    expiry_is_unsettled, // some replica may still have records below `position`
    is_uncommitted       // likewise, the key's last record or the confirmation
  };
  kind what;
  request_id id = 0;
  offset position = no_offset;
  offset awaited_below{0}; // of a lookup: it passes over the undecided records from here on
  instant deadline = {};
};
using key_steps = std::vector<key_step>;

struct lookup_outcome {
  offset position{0};         // of the index
  offset present = no_offset; // for an append: the key's newest record
  std::optional<transactional_record> awaited = {};
  std::optional<awaited_expiry> expired = {};
  offset relied_start{0}; // a lower log start than this might have given another answer
};

class key_requests {
public:
  // `leader` outlives it.
  explicit key_requests(const partition_leader& leader) : leader_(leader) {}

  key_steps read(request_id id, instant deadline);
  // `expected`: no_offset, if the key must be absent.
  key_steps append(request_id id, uint64_t hash, offset expected, instant deadline);

  // These ignore a request that has ended.
  key_steps confirmed(request_id id);
  key_steps looked_up(request_id id, const lookup_outcome& outcome);
  void failed(request_id id);

  // After every change of the leader.
  key_steps advance(instant now);
  [[nodiscard]] std::optional<instant> next_deadline() const;
  [[nodiscard]] size_t size() const { return requests_.size(); }

  recent_keys& recent() { return recent_; }

private:
  enum class stage : uint8_t { confirming, waiting, looking };
  struct request {
    stage at = stage::waiting;
    instant deadline;
    std::optional<uint64_t> hash = {}; // of an append
    offset expected = no_offset, present = no_offset;
    offset begin{0}; // of a read: the high watermark when the leader was confirmed
    offset needed{0};
    std::optional<transactional_record> awaited = {};
    offset awaited_start{0}; // it waits until this log start is settled, and this log's own
    offset expired_end{0};   // the records below it may be removed
    offset requested_start{0};
  };
  // Waiting requests are looked at when it changes.
  struct progress {
    offset high_watermark{0}, log_start{0}, settled_start{0};
    friend bool operator==(const progress&, const progress&) = default;
  };

  request& add(request_id id, const request& added);
  // Otherwise it waits for the high watermark or the log start to move.
  void look_up_if_due(request_id id, request& asked, key_steps& out);
  // Whether the outcome has to be given up for the sake of the log start. Sets the start that the request then waits for.
  bool awaits_start(request& asked, const lookup_outcome& outcome) const;
  void request_start(request_id id, request& asked, key_steps& out) const;
  [[nodiscard]] offset reached_start() const {
    return std::min(starts_.settled().start, leader_.log_start());
  }
  key_step time_out(request_id id);
  key_step end(key_step::kind how, request_id id, offset position = no_offset);

  const partition_leader& leader_;
  recent_keys recent_;
  settled_start starts_;
  std::map<request_id, request> requests_;
  std::set<request_id> waiting_;
  std::set<std::pair<instant, request_id>> deadlines_;
  progress seen_;
  offset seen_log_end_{0};
};

} // namespace pessoa::protocol

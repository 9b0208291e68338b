// The messages between a leader and its archiver. The archiver never has the log, so a bucket that hangs cannot hold up a
// failover.
#pragma once

#include "actors/client_requests.hpp"
#include "protocol/archive/chain_rules.hpp"

#include <functional>
#include <variant>

namespace pessoa::actors {

// Sent at each change of the bounds or settings, and at each upkeep; for new records only now and then.
struct log_changed {
  protocol::log_bounds bounds;
  bool serves = false; // the next two are known
  offset last_stable{0};
  uint64_t committed_bytes = 0;
  offset room_end{0}; // a disk is short of space: the records below it are to leave at once
  topic_config config;
};

struct evicted_fetch {
  std::shared_ptr<fetch_command> command;
  protocol::read_evicted offsets;
  purge_marks purged = {};
  instant deadline = {}; // the archiver's own
};

struct log_block {
  protocol::object_block content; // no batches: the limit is reached
  timestamp append_time = no_timestamp;
  offset limit{0}; // as asked, or the last stable offset
};

struct log_backlog {
  uint64_t bytes = 0;
  uint64_t stable_bytes = 0;             // of them, below the last stable offset
  timestamp first_append = no_timestamp; // if it was asked for
};

// Answers come on any thread.
struct archive_request {
  struct read_block {
    offset from, limit;
    size_t bytes_max = 0;
    std::function<void(result<log_block>)> done;
  };
  struct measure {
    offset from;
    std::function<void(result<log_backlog>)> done;
    bool with_time = false;
  };
  struct compare { // whether the object fits the log
    std::shared_ptr<const protocol::object_header> object;
    std::function<void(result<bool>)> done;
    bool for_reading = false; // it may end below the local start
  };
  struct head_found { // answered by a log_changed
    offset end;
  };
  struct records_kept { // by any object, also below the log start; true before the first such message
    bool may_be = true;
  };
  struct raise_log_start {
    offset to;
  };
  struct raise_local_start {
    offset to;
    timestamp max_time;
    instant checked_at = {}; // the oldest check of the objects
  };

  std::variant<read_block, measure, compare, head_found, records_kept, raise_log_start, raise_local_start>
      what;
};

} // namespace pessoa::actors

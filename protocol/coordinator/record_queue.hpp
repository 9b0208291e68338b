// A coordinator's decisions on their way to its log. One batch is in flight at a time; decisions made meanwhile form the
// next one. It does not know what the records mean.
#pragma once

#include "schema/records/table_view.hpp"

#include <deque>
#include <vector>

namespace pessoa::protocol {

class record_queue {
public:
  // The records of one decision, which lie in one batch. Requires: records.
  void add(std::vector<keyed_record> records);
  // The next batch, as whole decisions; empty while one is in flight, or when there is nothing to write. `bytes_max` is
  // exceeded by a single decision only.
  std::vector<keyed_record> next_batch(size_t bytes_max);
  // The batch in flight is committed.
  void committed();

  // How many decisions there were, and how many of them, from the first on, are committed.
  [[nodiscard]] uint64_t decided() const { return decided_; }
  [[nodiscard]] uint64_t committed_so_far() const { return committed_; }
  // Whether the last decision has yet to be handed to the log. Its commit then proves the epoch as of now.
  [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }

private:
  struct decision {
    std::vector<keyed_record> records;
    size_t bytes = 0;
  };

  std::deque<decision> unsent_;
  size_t in_flight_ = 0; // decisions
  uint64_t decided_ = 0, committed_ = 0;
};

} // namespace pessoa::protocol

// The expiry of records in a topic with index.keys. Pure.
//
// A record expires when the log start passes it, which every in-sync replica stores. The clock only decides when to ask for that.
// docs/internals/protocols/index.md#expiry
#pragma once

#include "protocol/partition/partition_leader.hpp"
#include "schema/index_settings.hpp"

namespace pessoa::protocol {

class key_retention {
public:
  explicit key_retention(const topic_config& config, std::optional<ended_lifetime> ended = {})
      : ms_(key_lifetime_ms(config)), ended_(ended) {}

  // Records that were appended before this time are beyond the retention; no_timestamp if none is.
  [[nodiscard]] timestamp cutoff(timestamp wall) const;

  // A follower gives all batches of an answer the append time of the newest, so these must not lie far apart.
  [[nodiscard]] bool is_one_age(timestamp first, timestamp newest) const { return newest < age_end(first); }
  // An answer whose first batch was appended at `first` ends before a batch of this time. Expired batches are all of one age.
  [[nodiscard]] timestamp answer_limit(timestamp first, timestamp wall) const {
    return std::max(age_end(first), cutoff(wall));
  }

private:
  [[nodiscard]] timestamp age_end(timestamp first) const;

  int64_t ms_; // -1: keys do not expire
  std::optional<ended_lifetime> ended_;
};

// A log start that no later leader can lack, and that no uncommitted append has overlooked.
class settled_start {
public:
  struct position {
    offset start{0};
    offset end{0}; // the records below it include each append that has seen a record below `start`
    friend bool operator==(const position&, const position&) = default;
  };

  // After every change of the leader.
  void follow(const partition_leader& leader);
  [[nodiscard]] const position& settled() const { return settled_; }

private:
  void settle(const partition_leader& leader);

  position settled_, next_;
};

} // namespace pessoa::protocol

// The parked fetches of a partition's followers, one each, until there is an answer.
//
// A follower is answered when there is data for it, or when it does not know the present log start, how far all
// replicas have compacted, or the high watermark. The last may wait a moment, because the next data often carries it. A new fetch replaces the one before,
// whose answer is lost or not wanted. One read at a time per follower, so that one that catches up does not
// starve the others.
#pragma once

#include "schema/records/peer_messages.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <vector>

namespace pessoa::protocol {

class follower_fetches {
public:
  // How long a new high watermark may wait to be sent together with data.
  static constexpr duration news_delay = std::chrono::milliseconds{5};

  struct due {
    node_id follower;
    peer::replica_fetch fetch;
    bool data = false; // there are records to read; else only an offset of the leader is new
  };

  void park(node_id follower, const peer::replica_fetch& fetch) { followers_[follower].parked = fetch; }
  // Takes those that are to be answered now. Of those with data a read is running from here on.
  std::vector<due> take_due(offset log_start, offset written_end, offset high_watermark,
                            offset cleaned_by_all, instant now);
  void read_ended(node_id follower) { followers_[follower].reading = false; }
  // Takes all; none is answered later.
  std::vector<due> take_all();

  [[nodiscard]] std::optional<instant> next_deadline() const;
  [[nodiscard]] size_t size() const; // parked

private:
  struct state {
    std::optional<peer::replica_fetch> parked;
    bool reading = false;
    offset told_cleaned{0};
    std::optional<instant> news_due;
  };
  std::map<node_id, state> followers_;
};

} // namespace pessoa::protocol

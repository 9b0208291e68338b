// The parked fetches of a partition's followers, one each. One without a window ends with its answer. One with a window
// stays: it goes on behind each answer, as long as the follower has not that many bytes still to sync.
//
// A follower is answered when there is data for it, or when it does not know the present log start or local start, how far all
// replicas have compacted, or the high watermark. The last may wait a moment, because the next data often carries it. A new fetch replaces the one before,
// whose answer is lost or not wanted. One read at a time per follower, so that one that catches up does not
// starve the others.
#pragma once

#include "schema/records/peer_messages.hpp"
#include "schema/seams/clock.hpp"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace pessoa::protocol {

struct sent_batches {
  offset end{0};
  size_t bytes = 0;
};

class follower_fetches {
public:
  // How long a new high watermark may wait to be sent together with data. Not for a follower with consumers.
  static const duration news_delay;

  struct due {
    node_id follower;
    peer::replica_fetch fetch;
    bool data = false; // there are records to read; else only an offset of the leader is new
  };

  void park(node_id follower, const peer::replica_fetch& fetch);
  // These fetches get no further answer.
  void drop(node_id follower);
  void keep_only(const std::vector<node_id>& replicas);
  // Takes those that are to be answered now. Of those with data a read is running from here on.
  std::vector<due> take_due(offset log_start, offset local_start, offset written_end, offset high_watermark,
                            offset cleaned_by_all, instant now);
  // `sent` is nullopt if the read has failed, which ends its fetch.
  void read_ended(node_id follower, const std::optional<sent_batches>& sent);
  void reported(node_id follower, offset durable_end, bool has_consumers);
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
    bool reads_for_parked =
        false; // the running read is for `parked`, and not for a fetch that it has replaced
    std::deque<sent_batches> unsynced; // of the answers to `parked`
    size_t unsynced_bytes = 0;
    offset durable_end{0}; // as reported since `parked` came
    bool has_consumers = false;

    [[nodiscard]] bool may_answer() const;
    void set_parked(const std::optional<peer::replica_fetch>& fetch);
    void forget_synced();
  };
  std::map<node_id, state> followers_;
};

} // namespace pessoa::protocol

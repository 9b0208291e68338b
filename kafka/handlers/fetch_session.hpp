// A fetch session (KIP-227): the node remembers a consumer's partitions, so requests and responses name only those that changed.
//
// A partition is *active* or *idle*. A request reads the active ones. One that has been at its end for a while turns idle: a
// single fetch stays parked at its leader across requests, and makes it active again. So a request costs nothing for it.
//
// A connection has at most one session, which ends with it; the client then begins another. Only on the connection's loop.
#pragma once

#include "kafka/handlers/fetch_reads.hpp"
#include "kafka/handlers/handlers.hpp"

#include <map>

namespace pessoa::kafka {

class fetch_session {
public:
  // The session that this request belongs to, with the request's changes applied; null: it has none, or there is no room
  // for one. The error is Kafka's number.
  struct lookup {
    std::shared_ptr<fetch_session> session;
    int16_t error_code = 0;
  };
  static lookup open(const exchange& x, const fetch_request& asked);

  // Requires: `to` outlives it.
  fetch_session(api::front& to, std::shared_ptr<fetch_session_pool> pool, const fetch_request& asked,
                int16_t version);
  ~fetch_session() noexcept;
  fetch_session(const fetch_session&) = delete;
  fetch_session& operator=(const fetch_session&) = delete;

  // Those that have waited longest for their turn come first.
  [[nodiscard]] std::vector<fetch_request::topic> take_active_topics();
  // False: a request has partitions to read, and no idle one can wake meanwhile.
  [[nodiscard]] bool may_be_interrupted() const {
    return active_.empty() || active_.size() < partitions_.size();
  }
  // Resolves when an idle partition has become active since the last call of take_active_topics().
  kj::Promise<void> when_woken();
  // Ends the request. Requires: `out` has an entry for each of `reads`, in order. An incremental response keeps only those with news.
  void finish(const std::vector<partition_read>& reads, bool incremental, fetch_response& out);

private:
  struct key {
    topic_id id;
    std::string name;
    int32_t partition = 0;
    friend auto operator<=>(const key&, const key&) = default;
  };
  struct offsets {
    int64_t high_watermark = -1, last_stable = -1, log_start = -1;
    friend bool operator==(const offsets&, const offsets&) = default;
  };
  struct entry {
    fetch_request::topic::partition asked;
    offsets told;
    uint64_t turn = 0; // its place in `active_`; 0: idle
    int empty_responses = 0;
    std::optional<kj::Promise<void>> watch;
  };
  using partitions = std::map<key, entry>;

  // False: there is no room.
  bool apply(const fetch_request& asked);
  void activate(partitions::iterator which);
  void activate_all();
  void make_idle(partitions::iterator which, const partition_read& read);
  void wake(partitions::iterator which);
  // Whether the client has to be told.
  bool update(partitions::iterator which, const partition_read& read,
              const fetch_response::topic::partition& out);

  api::front& to_;
  std::shared_ptr<fetch_session_pool> pool_;
  const int32_t id_;
  const bool uses_topic_ids_;
  int8_t isolation_level_;
  int32_t next_epoch_ = 1;
  bool busy_ = false; // with a request
  partitions partitions_;
  std::map<uint64_t, partitions::iterator> active_;
  uint64_t turns_ = 0;
  size_t reserved_ = 0; // in the pool
  bool woken_ = false;
  kj::Own<kj::PromiseFulfiller<void>> on_woken_;
};

} // namespace pessoa::kafka

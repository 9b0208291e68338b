// Reads the next Fetch response of a connection while the present one is sent, if its consumer is behind.
//
// Clients have one Fetch in flight, so the socket would otherwise rest while the node reads. The next request is taken to
// continue with the partitions that had no turn, and then with the others. Reads that it does not ask for are dropped.
//
// Only on the connection's loop.
#pragma once

#include "kafka/handlers/fetch_reads.hpp"

#include <map>

namespace pessoa::kafka {

class read_ahead {
public:
  // Requires: `to` outlives it.
  explicit read_ahead(api::front& to) : to_(to) {}
  ~read_ahead() noexcept;
  read_ahead(const read_ahead&) = delete;
  read_ahead& operator=(const read_ahead&) = delete;

  // Begins to read at most `bytes_max` of what follows `answered`, if that is likely to pay.
  void begin(const std::vector<partition_read>& answered, size_t bytes_max);
  // The read that was begun for the same offset, isolation level and leader epoch.
  std::optional<kj::Promise<result<actors::fetched>>> take(const partition_read& wanted);
  [[nodiscard]] bool has_reads() const { return !reads_.empty(); }

private:
  struct early_read {
    offset from;
    bool committed;
    leader_epoch epoch;
    kj::Promise<result<actors::fetched>> outcome;
  };

  void begin_one(const partition_read& answered, size_t bytes_max);

  api::front& to_;
  std::map<partition_key, early_read> reads_;
  size_t begun_ = 0; // by the last call of begin()
  int responses_to_skip_ = 0;
  kj::Promise<void> expiry_ = nullptr;
};

} // namespace pessoa::kafka

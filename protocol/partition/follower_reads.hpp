// The fetches of consumers at a follower, in one leader epoch. Pure: exactly one read_log or answer_fetch follows for
// each fetch, unless it is forgotten before.
//
// A follower reads only what it knows as committed. It may know less than the client does, so it never says that an offset
// is out of range: its only error is not_leader, which sends the client back to the leader.
// docs/internals/protocols/follower-reads.md
#pragma once

#include "protocol/partition/appended_bytes.hpp"
#include "protocol/partition/parked_fetches.hpp"
#include "protocol/partition/partition_follower.hpp"
#include "protocol/partition/partition_leader.hpp"

#include <optional>
#include <variant>
#include <vector>

namespace pessoa::protocol {

using read_effects = std::vector<std::variant<read_log, answer_fetch>>;

// The state of the follower at one moment.
struct follower_view {
  const partition_follower& replica;
  std::optional<offset> oldest_open_transaction; // in its own log
  bool linked = false;                           // this node reaches the leader and a controller
  instant now;
};

class follower_reads {
public:
  // For longer behind the leader's high watermark, a follower serves no more.
  static constexpr duration lag_max = std::chrono::seconds{1};
  // After the last fetch, a follower still counts as having consumers.
  static constexpr duration consumer_memory = std::chrono::minutes{1};

  follower_reads(partition_key key, size_t parked_max) : key_(key), parked_max_(parked_max) {}

  read_effects fetch(const fetch_input& input, const follower_view& view);
  void forget(request_id id) { parked_.forget(id); }
  // A valid batch was handed to the log.
  void appended(byte_view batch, offset high_watermark);
  // Call it after every change of the follower, whether it has consumers or not.
  void note_lag(const partition_follower& replica, instant now);
  // Answers the parked fetches that are due.
  read_effects update(const follower_view& view);

  [[nodiscard]] bool has_consumers(instant now) const {
    return parked_.size() > 0 || (last_fetch_ && now - *last_fetch_ < consumer_memory);
  }
  [[nodiscard]] size_t parked() const { return parked_.size(); }
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  struct lag {
    offset high_watermark; // of the leader; this log has not reached it
    instant since;
  };

  [[nodiscard]] result<void> check_serves(const follower_view& view) const;
  [[nodiscard]] error refusal(const std::string& why) const;
  [[nodiscard]] std::optional<uint64_t> position(offset at) const;
  void read_or_nothing(read_effects& out, const parked_fetch& fetch, const follower_view& view) const;
  void read_or_park(read_effects& out, parked_fetch fetch, const follower_view& view);

  partition_key key_;
  size_t parked_max_;
  parked_fetches parked_;
  std::optional<appended_bytes> appended_; // since the first fetch
  offset local_start_{0};                  // at the last update()
  offset high_watermark_{0};               // likewise
  std::optional<lag> lag_;
  std::optional<instant> last_fetch_;
};

} // namespace pessoa::protocol

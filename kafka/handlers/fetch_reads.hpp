// The reading behind one Fetch: from many partitions at a time within one bound, and waiting until there is enough.
//
// A reading goes in rounds. One round takes the offsets that the leaders have published, and reads the partitions that have
// records in the order of the request, as Kafka does, until the answer is full. Those for which there is room are read
// together; near the bound, the next few are first asked how much they have. The others get no message.
// The first partition with data gives a whole batch even if that is larger than every bound, so that clients
// make progress (KIP-74); the others give as much as fits. Between rounds it waits for all partitions
// together: each wakes at its part of the missing bytes, so that their sum is noticed. Nothing is held while
// it waits. Record bytes are what the log was read into, never copied.
//
// A round never waits for the bucket: it starts the download, and passes the partition over. The block's arrival ends the wait.
//
// Lives on one loop. Dropping the promise of gather() abandons all that waits.
#pragma once

#include "api/front.hpp"
#include "kafka/service.hpp"
#include "schema/limits.hpp"

#include <functional>
#include <optional>
#include <vector>

namespace pessoa::kafka {

class read_ahead;

// The largest answer, whatever the client asks for; one batch may exceed it. The connection's memory holds it and the next.
inline constexpr size_t fetch_answer_bytes_max = connection_bytes_budget / 2;
// After so many rounds the answer is sent as it is: otherwise a few bytes here and there could cause reads of
// thousands of partitions again and again.
inline constexpr int fetch_rounds_max = 16;

struct partition_read {
  // -- asked ---
  topic_id topic;
  partition_id partition{0};
  offset from{0};
  size_t bytes_max = 0;
  std::optional<leader_epoch> known_epoch, last_epoch; // last_epoch: that wrote the client's last record
  bool committed = false;
  bool committed_only = false; // the topic demands it, so the client may not expect transactions
  actors::read_locality locality;
  // -- found ---
  std::optional<error> failed;
  std::optional<protocol::epoch_end>
      diverging;       // the client's log went another way: this is where ours parts from it
  actors::fetched got; // empty: nothing (more) fits, or is there
  bool read = false;   // room was handed out to it in this round
  // Set while `got` has only the offsets that the leader of this epoch has published, and no sizes.
  std::optional<leader_epoch> published_in;

  [[nodiscard]] bool redirected() const { return got.read_replica != node_id{-1}; }
  [[nodiscard]] bool settled() const { return failed || diverging || redirected(); }
  // Above the high watermark that this node knows, which may be that of a follower.
  [[nodiscard]] bool is_ahead() const { return locality.in_rack && !settled() && from > got.high_watermark; }
  [[nodiscard]] offset end() const { return committed ? got.stable_end() : got.high_watermark; }
  [[nodiscard]] bool has_data() const { return !settled() && from < end(); }
  // A command that reads from `from` on, and does not wait.
  [[nodiscard]] std::shared_ptr<actors::fetch_command> command(size_t bytes, instant deadline) const;
  void forget_batches();
};

struct fetch_bounds {
  size_t bytes_min = 0, bytes_max = 0;
  instant deadline;
  // Optional: its promise ends the waiting, because there are more partitions to read.
  std::function<kj::Promise<void>()> interruption = {};
  std::shared_ptr<read_ahead> ahead = nullptr; // optional
};

class fetch_reads {
public:
  // `on_gathered` makes the answer, and may call gather() again. Requires: `bounds` outlives this object.
  fetch_reads(api::front& to, const fetch_bounds& bounds, std::function<kj::Promise<answer>()> on_gathered);

  // Until bytes_min are there, a partition fails, diverges or is redirected, or the deadline comes. Lives until it is done.
  kj::Promise<answer> gather(std::vector<partition_read> all);

  [[nodiscard]] std::vector<partition_read>& all() { return all_; }
  // Something could not be read, or not be waited for, because a bound of the node was reached: ask a little later.
  [[nodiscard]] bool held_back() const { return held_back_; }
  // The interruption came before there was enough.
  [[nodiscard]] bool interrupted() const { return interrupted_; }

private:
  kj::Promise<void> find_divergence();
  kj::Promise<answer> next_round();
  kj::Promise<answer> end_round();
  kj::Promise<void> first_wave();
  bool take_published_offsets(partition_read& which) const;
  kj::Promise<void> hand_out_room(bool first_pass, size_t measured_max);
  kj::Promise<void> measure(size_t count);
  void drop_excess();
  kj::Promise<void> read_unmeasured(partition_read& which, size_t bytes_max, bool whole_batch);
  kj::Promise<void> ask_held_back_for_facts();
  kj::Promise<answer> finish();
  kj::Promise<void> ask(partition_read& which, size_t bytes_max, bool whole_batch);
  void take(partition_read& which, result<actors::fetched> outcome);
  kj::Promise<answer> wait();
  kj::Promise<result<actors::fetched>> park(partition_read& which, size_t bytes_missing);
  kj::Promise<answer> woken();
  [[nodiscard]] bool done() const;
  [[nodiscard]] size_t bytes() const;
  [[nodiscard]] size_t room_left() const;
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] size_t count_open() const;

  api::front& to_;
  const fetch_bounds& bounds_;
  const std::function<kj::Promise<answer>()> on_gathered_;
  std::vector<partition_read> all_;
  bool held_back_ = false;
  bool interrupted_ = false;
  bool late_ = false;       // the deadline has come
  bool woke_early_ = false; // a partition could not wait
  int rounds_left_ = fetch_rounds_max;

  std::vector<kj::Promise<void>> parked_;
};

} // namespace pessoa::kafka

// A consumer's two sides: the thread that polls takes records out of memory, the loop asks the leaders, or
// the followers that they name, for more.
//
// Nothing here blocks but wait_for_change(), which only consumer.cpp uses.
#pragma once

#include "client/core/chunk_reader.hpp"
#include "client/core/fetch_plan.hpp"
#include "client/rpc/engine.hpp"
#include "client/rpc/many_call.hpp"

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::client {

struct place_found {
  std::optional<int64_t> offset; // none: no record is that young
  int64_t log_end = -1;
  int32_t epoch = -1; // no record below `offset` is of a later one
};
// Asks the leader for the offset of a place; if `committed`, the end is the last stable offset. On the loop.
kj::Promise<result<place_found>> offset_call(link& at, const topic_id& topic, int32_t partition,
                                             const place_to_find& place, bool committed = false);
// The batches of a committed fetch, with gaps in place of the aborted ones.
bytes without_aborted(bytes batches, wire::Fetched::Reader answer);
deletion_marks marks_of(wire::Fetched::Reader answer);

class consumer_engine final : public engine_part, public std::enable_shared_from_this<consumer_engine> {
public:
  consumer_engine(std::shared_ptr<engine> cluster, client_config config);

  // -- the polling thread ---
  // Requires: the topics' metadata is known (engine::topic).
  void assign(const std::vector<std::pair<topic_partition, topic_id>>& partitions);
  [[nodiscard]] std::vector<topic_partition> assignment() const;
  // The error of all: invalid_argument, not assigned.
  result<void> pause(const topic_partition& at, bool paused);
  result<void> seek(const topic_partition& at, int64_t offset, int32_t epoch = -1,
                    const std::optional<deletion_watch>& deletions = {});
  result<void> seek(const topic_partition& at, place_to_find place);
  // The first offset of each partition that take() has returned since the last call. Only in a group.
  std::map<topic_partition, int64_t> take_returned() { return std::exchange(returned_, {}); }
  // nullopt: still to be found.
  result<std::optional<int64_t>> position(const topic_partition& at) const;
  // fetch_plan::epoch(); -1 for a partition that is not assigned.
  [[nodiscard]] int32_t epoch(const topic_partition& at, int64_t position) const;
  // As in fetch_plan; nothing for a partition that is not assigned.
  [[nodiscard]] std::optional<int64_t> truncated_at(const topic_partition& at) const;
  [[nodiscard]] deletion_watch deletions(const topic_partition& at) const;
  void truncated(const topic_partition& at, int64_t offset);
  // The records that are there now, up to "max.poll.records"; may be empty.
  result<records> take();
  // After take(), and after position(): these concern all that they have returned so far. Each is reported once.
  std::vector<offset_gap> take_gaps();
  std::vector<missed_deletions> take_missed_deletions();
  // For a reader that chooses the partition itself, instead of take(). Requires: it is assigned.
  result<partition_read> take_from(const topic_partition& at);
  [[nodiscard]] std::vector<std::string> troubles() const;

  [[nodiscard]] uint64_t changes() const { return changes_.load(); }
  void wait_for_change(uint64_t seen, duration limit);
  void changed();

  [[nodiscard]] const client_config& config() const { return config_; }

  // -- the loop ---
  void look_again() override;
  void end(const error& why) override;
  [[nodiscard]] std::optional<std::string> check_invariants() override;

private:
  void wake();
  void pump();
  struct fetch_call {
    uint64_t question;
    std::shared_ptr<link> at;
    topic_id topic;
    int32_t partition;
    fetch_plan::ask_fetch what;
    std::vector<uint8_t> parts; // of a batch that is too large for one answer, so far
  };
  using call_ptr = std::shared_ptr<fetch_call>;
  void ask(const fetch_plan::question& q, by_link<call_ptr>& fetches);
  void ask_place(const fetch_plan::question& q, const std::shared_ptr<link>& at, const place_to_find& place);
  // -- requests (consumer_engine_requests.cpp) ---
  void send_fetches(const std::shared_ptr<link>& at, std::span<const call_ptr> calls);
  void fetch_one(const call_ptr& call);
  void fetch_many(const std::shared_ptr<link>& at, std::span<const call_ptr> calls);
  void write_request(const fetch_call& call, wire::FetchRequest::Builder out) const;
  result<fetched> read_fetched(fetch_call& call, wire::Fetched::Reader in) const;
  template <class Reader>
  result<fetched> read_outcome(fetch_call& call, const Reader& in) const;
  // Adds the consequences to `effect`.
  void take_outcome(const call_ptr& call, const result<fetched>& outcome, fetch_plan::effect& effect);

  void follow_up(const fetch_plan::effect& effect);

  std::shared_ptr<engine> cluster_;
  client_config config_;
  mutable std::mutex mutex_;
  fetch_plan plan_;                             // under mutex_
  std::optional<error> closed_;                 // under mutex_
  std::optional<chunk_reader> current_;         // of the polling thread
  std::map<topic_partition, int64_t> returned_; // likewise
  std::atomic<uint64_t> changes_{0};
  std::mutex wait_mutex_;
  std::condition_variable wait_;
  std::atomic<bool> pump_posted_{false};
  alarm alarm_; // of the loop
};

} // namespace pessoa::client

// The fetches of a consumer: the position of each partition, the next requests, and the records fetched
// ahead.
//
// Pure: assignments, answers and the time go in, requests come out. Not thread-safe. Promises: the position
// of a partition moves only forward through what was handed out, or by a seek or a truncation; an answer to a question from
// before a seek is dropped; what is fetched ahead is bounded by `ahead_bytes_max` (a batch larger than a
// fetch comes whole all the same); partitions take turns; a paused one asks for nothing; one that has nothing
// new is asked again only after a pause, whether the node waited or not. The cost of a step does not depend
// on the number of partitions: those with work stand in queues. A follower's errors only lead back to the
// leader, and only the leader is believed about a partition's end.
#pragma once

#include "client/core/client_config.hpp"
#include "client/core/deletion_watch.hpp"
#include "client/core/epoch_history.hpp"
#include "client/core/replica_choice.hpp"
#include "client/core/retry.hpp"
#include "pessoa/consumer.hpp"
#include "schema/base/bytes.hpp"
#include "schema/ids.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace pessoa::client {

struct fetch_settings {
  size_t bytes_max = 1u << 20; // of one fetch
  size_t ahead_bytes_max = 32u << 20;
  duration wait = std::chrono::milliseconds{500}; // of a fetch at the node, for new records
  offset_reset reset = offset_reset::strict;
  backoff_policy backoff;
  bool has_rack = false;
  std::string group = {}; // for remedies
};

// The place to read from, given by the user or the reset policy.
struct at_start {};
struct at_end {};
struct at_time {
  int64_t ms;
};
using place_to_find = std::variant<at_start, at_end, at_time>;

// A fetch's answer.
struct fetched {
  bytes batches;
  int64_t high_watermark = -1;
  int64_t log_start = -1;
  int64_t next_offset = -1;
  std::vector<epoch_start> epochs = {}; // of the batches
  int64_t readable_end = -1;           // the last stable offset of a committed fetch, else the high watermark
  std::optional<int32_t> read_replica; // the follower to read from; then there are no batches
  bool downloading = false;            // no batches, because they are still to come from the bucket
  std::optional<int64_t> truncated_at = {}; // the log has lost its records from here on
  deletion_marks marks = {};
};

// A piece of a partition that was fetched: whole batches, of which records below `from` are to be left out.
struct chunk {
  topic_partition at;
  uint64_t generation = 0;
  int64_t from = 0;
  int64_t next = 0; // where the partition goes on behind it
  bytes data;
};

// The next piece of one partition, and how much lies behind it.
struct partition_read {
  std::optional<chunk> data;
  std::optional<int64_t> position; // behind `data`; none: still to be found
  int64_t end = -1;                // readable end, by the last answer; -1: unknown
  // Nothing is left behind `data`: the leader had no more when it was asked at this moment.
  std::optional<instant> at_end_as_of;
  // Each of these comes once, and no later than the first data from behind it.
  std::optional<offset_gap> gap = {};          // that the reset policy has skipped
  std::optional<missed_deletions> missed = {}; // reading goes on, if the reader wants that
};

class fetch_plan {
public:
  explicit fetch_plan(fetch_settings settings) : settings_(std::move(settings)) {}

  // -- what and where ---
  // Replaces the assignment; kept partitions of the same topic id go on.
  void assign(const std::vector<std::pair<topic_partition, topic_id>>& partitions);
  [[nodiscard]] std::vector<topic_partition> assignment() const;
  [[nodiscard]] bool assigned(const topic_partition& at) const { return parts_.count(at) != 0; }
  void pause(const topic_partition& at, bool paused);
  // `epoch`: of the leader that wrote the record before, or -1. An older leader is not believed.
  // A seek back keeps the epochs that are known.
  // Without `deletions`, a reader that leaves its position counts as one that has no records yet.
  void seek(const topic_partition& at, int64_t offset, int32_t epoch = -1,
            const std::optional<deletion_watch>& deletions = {});
  void seek(const topic_partition& at, place_to_find place);
  // Where poll() goes on; nullopt while it still has to be found.
  [[nodiscard]] std::optional<int64_t> position(const topic_partition& at) const;
  // Of the record before a position that the reader has reached; -1: unknown.
  [[nodiscard]] int32_t epoch(const topic_partition& at, int64_t position) const {
    return parts_.at(at).epochs.before(position);
  }
  // Where the log was truncated, if reading has stopped for that reason.
  [[nodiscard]] std::optional<int64_t> truncated_at(const topic_partition& at) const {
    return parts_.at(at).truncated_at;
  }
  [[nodiscard]] const deletion_watch& deletions(const topic_partition& at) const {
    return parts_.at(at).deletions;
  }
  [[nodiscard]] uint64_t generation(const topic_partition& at) const;

  // -- questions ---
  struct ask_fetch {
    int64_t offset;
    int32_t epoch;
    size_t bytes_max;
    duration wait; // at the node; none where partitions take turns, or an empty one would hold up the next
    fetch_target target = {};
  };
  struct question {
    uint64_t id = 0;
    topic_partition at;
    topic_id topic;
    std::variant<ask_fetch, place_to_find> what;
  };
  // Every partition that has something to ask now, in turn.
  std::vector<question> questions(instant now);
  struct effect {
    bool refresh = false;
    bool ready = false;
  }; // ready: poll() has something, or a position has moved
  effect fetch_answered(uint64_t id, const result<fetched>& answer, instant now, random_source& random);
  effect place_answered(uint64_t id, const result<std::optional<int64_t>>& answer, instant now,
                        random_source& random);
  // A leader has said that no record below `end` is of a later epoch. A position without an epoch gets this one.
  void epoch_found(const question& asked, int64_t end, int32_t epoch);
  // The log has lost its records from `offset` on, which the reader had passed.
  void truncated(const topic_partition& at, int64_t offset);
  // A part of a large batch has come, so the node is not silent. Returns whether the rest is still wanted.
  // `downloading`: instead of the part, the node has said that it is still to come from the bucket.
  bool part_arrived(uint64_t id, instant now, bool downloading = false);
  // It could not be asked at all.
  effect not_asked(uint64_t id, const error& why, instant now, random_source& random);
  // Asks again at once where a pause was on: connections or leaders have changed.
  void retry_now();
  // The epoch of a partition's leader, as the newest metadata has it. A new one is asked at once, whatever the one before did.
  void led_in(const topic_partition& at, int32_t epoch);
  // The partition was deleted: poll() reports it once.
  void lost(const topic_partition& at, const error& why);
  // When questions() must be called again without an event. It may have passed already.
  [[nodiscard]] std::optional<instant> next_wakeup() const;

  // -- what poll() takes ---
  // Truncated partitions go back, unless the reset policy is `none`. Returns whether any did.
  bool rewind_truncated();
  std::optional<chunk> take();
  // Of a chunk taken: everything below `position` was handed out. False: a seek came between, drop the rest.
  bool advance(const chunk& taken, int64_t position);
  // The chunk's memory is free.
  bool release(const chunk& taken); // true: a fetch waits for the room
  std::optional<error> take_error();
  // As in partition_read, for all partitions.
  std::vector<offset_gap> take_gaps();
  std::vector<missed_deletions> take_missed_deletions();
  // Instead of those above: the chunk counts as handed out and released. The partition's error comes once.
  result<partition_read> take_from(const topic_partition& at);
  [[nodiscard]] std::vector<std::string> troubles() const;
  [[nodiscard]] size_t buffered_bytes() const { return buffered_; }

  // The first broken invariant in words.
  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  struct known_end {
    int64_t offset = -1;
    instant as_of{};
  };
  struct part {
    const topic_partition* at = nullptr; // its key in `parts_`
    topic_id topic;
    uint64_t generation = 0;
    std::optional<int64_t> position; // none: `place` is to be found
    place_to_find place = at_end{};
    int64_t fetch_next = 0;
    epoch_history epochs; // up to fetch_next
    std::optional<int64_t> truncated_at;
    bool wants_start = false;         // out of range leads to the log's start, until a fetch has succeeded
    bool is_first_start = false;      // the reader has asked for that start, so it loses nothing if it moves
    std::optional<int64_t> lost_from; // the position that was out of range, while `place` is to be found
    deletion_watch deletions;
    uint32_t chunks_taken = 0; // and not released
    bool paused = false;
    bool dead = false;      // told an error that ends reading here, until a seek
    bool is_at_gap = false; // that error is of the policy `strict`, and comes again
    uint64_t asked = 0;     // the question under way
    instant asked_at{};
    int64_t end = -1;
    std::optional<instant> at_end_as_of;
    replica_choice replica;
    fetch_target asked_target;           // of the question under way
    instant silent_at{};                 // of a fetch under way at a follower: then it is given up
    std::optional<known_end> leader_end; // the newest readable end that the leader has told
    uint64_t asked_end = 0;              // the question for it, under way beside a follower's fetches
    instant asked_end_at{};
    size_t reserved = 0;
    uint32_t failures = 0;
    uint32_t empty = 0;                       // answers without records since the last with some
    uint32_t resets = 0;                      // likewise: positions that were out of range
    std::optional<instant> downloading_since; // the node's, of the records at fetch_next
    bool is_download_slow = false;
    instant not_before{};
    int32_t leader_epoch = -1;
    int32_t asked_epoch = -1; // the leader that was asked
    std::deque<chunk> chunks;
    size_t buffered = 0;
    std::optional<error> failure; // for poll()
    instant stands_until{};       // its time in `resting_`
  };
  struct by_name {
    bool operator()(const topic_partition* a, const topic_partition* b) const { return *a < *b; }
  };
  using line = std::set<const topic_partition*, by_name>;
  // To be called when something of `p` has changed: puts it into the lines where it belongs now.
  void line_up(part& p);
  [[nodiscard]] std::optional<std::string> wrong_line(const part& p) const;
  [[nodiscard]] std::optional<std::string> wrong_place(const part& p) const;
  part* answering(uint64_t id);
  void forget(part& p);
  // Lines a partition up when its answer has been dealt with.
  struct lining_up {
    fetch_plan& plan;
    part& p;
    ~lining_up() { plan.line_up(p); }
  };
  void settle_at(part& p, int64_t offset);
  void wake_rested(instant now);
  void ask_for_ends(instant now, std::vector<question>& out);
  // The partition that has asked the leader for its end with this question, or nullptr.
  part* answering_end(uint64_t id);
  // Whether a follower's answer is dropped, so that the leader is asked.
  static bool leaves_follower(part& p, const result<fetched>& answer, instant now);
  [[nodiscard]] bool rewinds(const part& p) const {
    return p.truncated_at && settings_.reset != offset_reset::none;
  }
  [[nodiscard]] bool skips_gaps() const {
    return settings_.reset == offset_reset::start || settings_.reset == offset_reset::end;
  }
  [[nodiscard]] std::string remedy_for_gap(const topic_partition& at) const;
  void note_end(part& p, const fetched& answer, instant now);
  static void compare_with_leader_end(part& p);
  static void note_download(part& p, const fetched& answer, instant now);
  effect out_of_range(part& p, const error& why, instant now, random_source& random);
  void note_gap(const topic_partition& at, int64_t from, int64_t to);
  void check_deletions(part& p, const fetched& answer);
  void nothing_new(part& p, instant now, random_source& random);
  effect failed(part& p, const topic_partition& at, const error& e, instant now, random_source& random);
  [[nodiscard]] place_to_find reset_place() const;

  fetch_settings settings_;
  std::map<topic_partition, part> parts_;
  line to_find_;                                                 // may ask now where their place is
  line to_fetch_;                                                // may ask for records now, if there is room
  std::set<std::pair<instant, const topic_partition*>> resting_; // may ask later, or wait for a follower
  line filled_;                                                  // have records for poll()
  line failed_;                                                  // have an error for poll()
  std::map<uint64_t, topic_partition> asked_;
  std::set<topic_partition> ends_to_ask_; // have reached the end that their follower knows
  std::map<uint64_t, topic_partition> asked_ends_;
  std::vector<offset_gap> gaps_;
  std::map<topic_partition, missed_deletions> missed_;
  bool tells_ends_ = false; // take_from() is in use
  uint64_t next_id_ = 1;
  uint64_t next_generation_ = 1;
  size_t buffered_ = 0; // of partitions that are not paused, and of chunks taken
  size_t reserved_ = 0;
  topic_partition last_asked_;
  topic_partition last_taken_;
  cause_list troubles_;
};

} // namespace pessoa::client

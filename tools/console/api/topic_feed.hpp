// Reads the end of one topic for all subscribers of a session, and keeps its newest records.
//
// The records are complete from a position in each partition on. A subscriber below those reads by itself.
#pragma once

#include "tools/console/api/record_scan.hpp"

#include <deque>
#include <mutex>
#include <stop_token>

namespace pessoa::console {

// Thread-safe.
class topic_feed {
public:
  struct entry {
    client::record owned;
    client::received record; // of `owned`
  };
  // Of one subscriber. It only saves a search.
  struct place {
    uint64_t run = 0, next = 0;
  };
  struct portion {
    bool has_all = false; // false: it lacks records that the cursor needs
    std::vector<std::shared_ptr<const entry>> entries = {};
    std::optional<client::error> failure = {}; // behind the entries that the subscriber has taken
  };

  topic_feed(client::cluster cluster, std::string topic, std::string topic_id)
      : cluster_(std::move(cluster)), topic_(std::move(topic)), topic_id_(std::move(topic_id)) {}

  // Until `goes_on` is false, which is asked about once a second, or a stop is requested.
  void run(const std::stop_token& stop, const std::function<bool()>& goes_on);

  // The entries from `at` on, some of which the cursor may have passed. Without any, the cursor moves to the feed's end.
  portion read(topic_cursor& cursor, place& at) const;
  // Calls `wake` on any thread: within about a second, and with `at` as soon as there are entries from there on.
  void notify(std::function<void()> wake, std::optional<place> at);

private:
  client::result<void> follow(const std::stop_token& stop, const std::function<bool()>& goes_on);
  void add(const client::received& record);
  void wake(bool is_tick);

  const client::cluster cluster_;
  const std::string topic_, topic_id_;
  mutable std::mutex mutex_;
  uint64_t run_ = 0; // counts the scans that have begun at the end; 0: none yet
  std::optional<client::error> failure_;
  std::vector<int64_t> firsts_, ends_; // by partition
  std::deque<std::shared_ptr<const entry>> entries_;
  uint64_t dropped_ = 0; // the number of the first entry
  size_t bytes_ = 0;
  std::vector<std::function<void()>> awaiting_entries_, awaiting_tick_;
};

} // namespace pessoa::console

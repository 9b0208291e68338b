// Findings that only this node has, for its operator. A notice is logged when it begins, and is a note of the node's
// health until it ends. Thread-safe.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/log_sink.hpp"

#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace pessoa::actors {

struct notice {
  std::string subject; // a notice replaces the one with the same subject
  std::string message;
  std::string remedy = {};
  bool is_failure = false; // the node is unhealthy meanwhile
  topic_id topic = {};     // unless nil, health leaves the notice out once this topic is deleted
};

class notice_board {
public:
  // Of each kind, which is a subject up to its first slash. Further ones are dropped, so that no client can fill the memory or the log.
  static constexpr size_t notices_per_kind_max = 20;

  // The log may be set later.
  explicit notice_board(log_sink* const& log) : log_(&log) {}

  void note(notice what, instant now, duration lasts = std::chrono::hours{1});
  void clear(const std::string& subject);
  // In the order of their subjects.
  [[nodiscard]] std::vector<notice> current(instant now) const;

private:
  struct entry {
    notice what;
    instant end;
  };

  log_sink* const* log_;
  mutable std::mutex mutex_;
  std::map<std::string, entry> entries_;
};

} // namespace pessoa::actors

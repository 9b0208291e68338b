// All that a mirror reports about one partition, and the rules that change it. Times are in milliseconds since 1970. Pure.
#pragma once

#include "schema/mirror_report.hpp"

#include <deque>

namespace pessoa::mirror {

// Obstacles and suspicions count when they have lasted so long, which a failover does not.
inline constexpr int64_t mirror_patience_ms = 5000;

struct fetch_outcome {
  bool has_batches = false;
  bool has_holes = false;
  std::optional<int64_t> drained_end =
      {}; // if it reaches the source's last stable offset, where compaction ends too
  int64_t asked_ms = 0;
};

class copy_progress {
public:
  copy_progress(std::string copy_id, std::string source, int64_t now_ms)
      : report_{std::move(copy_id), std::move(source), 0, now_ms} {}

  [[nodiscard]] std::optional<int64_t> position() const { return position_; }
  [[nodiscard]] mirror_state state() const { return report_.state; }
  // Nothing may be written until the destination has the report: a mirror that is killed would forget its state.
  [[nodiscard]] bool awaits_report() const { return position_ && reported_ != report_.state; }
  [[nodiscard]] mirror_report report(int64_t now_ms) const;

  // -- the destination ---
  void moved_to(int64_t position);
  // Before each report. Requires: there was a position before `stored` was read.
  void adopt(const std::optional<mirror_report>& stored);
  void adopt_fault(const mirror_report& stored) { degrade(stored.state, stored.reason); }
  void reported(mirror_state state) { reported_ = state; }

  // -- the source. `asked_ms` is a time before the question ---
  void saw_end(int64_t end, int64_t asked_ms);
  // Requires: the position was read after it.
  void saw_start(int64_t start);
  // It has answered a fetch. `delete_retention_ms`: of a compacted topic.
  void fetched(const fetch_outcome& answer, std::optional<int64_t> delete_retention_ms, int64_t now_ms);

  // -- trouble ---
  void stop(std::string reason) { degrade(mirror_state::stopped, std::move(reason)); }
  // Stops if it lasts: a broker's metadata may be old, or a leader deposed.
  void suspect(std::string reason, int64_t now_ms);
  void obstruct(std::string reason, int64_t now_ms);
  void clear_obstacle();

private:
  struct seen_end {
    int64_t end = 0, time_ms = 0;
  };

  void degrade(mirror_state state, std::string reason);
  void note_caught_up();

  mirror_report report_;
  std::optional<int64_t> position_;
  std::optional<mirror_state> reported_;
  bool has_adopted_ = false, has_seen_end_ = false;
  std::optional<int64_t> obstructed_ms_, suspected_ms_;
  std::optional<seen_end> drained_; // the last such answer, which may not be stored yet
  int64_t complete_ms_ = 0;         // then the copy was empty, or had all that compaction could reach
  std::deque<seen_end> ends_;       // that the position has not reached, ascending
};

} // namespace pessoa::mirror

// The progress of event time through a task, and between tasks by marks (S10, S11 in docs/reference/stream-semantics.md).
#pragma once

#include "services/streams/core/store.hpp"

namespace pessoa::streams {

inline constexpr int64_t no_time = std::numeric_limits<int64_t>::min();
using detail::never;

struct progress {
  int64_t time = no_time;   // later records are older by at most the input's own disorder
  int64_t cap = never;      // operators behind must not pass it: results up to there may still come
  bool idle = true;         // nothing comes until there is new input
  int64_t quiet_ms = never; // of wall time at the end of the input
};

// An input, or an operator that holds results back.
class time_origin {
public:
  [[nodiscard]] virtual progress current() const = 0;
  // Whether a repartition lies before it.
  [[nodiscard]] virtual bool behind_marks() const = 0;

protected:
  ~time_origin() = default;
};
using time_origins = std::vector<const time_origin*>;

progress combine(const time_origins& origins);

// A record of a repartition topic without a key: the progress of one upstream task.
struct mark {
  int32_t task = 0;
  int32_t tasks = 0; // of its stage
  int64_t time = no_time;
  bool idle = false;

  [[nodiscard]] std::string encode() const;
  static std::optional<mark> decode(std::string_view bytes);
};

// The newest marks that one partition of a repartition topic has delivered.
class upstream_marks {
public:
  explicit upstream_marks(store& state);

  // True if its task's time has risen.
  bool apply(const mark& next);
  // The least time of the active tasks; if all are idle, the greatest. A task without a mark counts as active.
  [[nodiscard]] int64_t time() const { return time_; }
  // Of all tasks, idle or not.
  [[nodiscard]] int64_t least_time() const { return least_time_; }
  [[nodiscard]] bool idle() const { return idle_; }

private:
  struct upstream {
    int64_t time = no_time;
    bool idle = false;
  };
  void save(size_t task);
  void summarise();

  store& state_;
  std::vector<upstream> tasks_;
  int64_t time_ = no_time, least_time_ = no_time;
  bool idle_ = false;
};

} // namespace pessoa::streams

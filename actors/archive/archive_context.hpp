// The surroundings of the parts of one archiver, or of a follower's check of objects. All of them run in its actor.
#pragma once

#include "actors/archive/archiver_messages.hpp"
#include "actors/archive/bucket_answer.hpp"
#include "actors/archive/node_bucket.hpp"
#include "actors/environment.hpp"

#include <algorithm>

namespace pessoa::actors {

using header_ptr = block_cache::header_ptr;

struct archive_context {
  environment* env = nullptr;
  partition_key key;
  archive_id archive;
  actor_executor actor; // drops the answers to parts that have ended
  std::function<void(archive_request)> ask_leader;
  log_changed log;

  [[nodiscard]] node_bucket& bucket() const { return *env->bucket; }
  [[nodiscard]] instant now() const { return env->time->now(); }
  [[nodiscard]] bucket_access access() const {
    const auto all = bucket().access();
    return all.archive == archive ? all : bucket_access{};
  }
  [[nodiscard]] bool may_evict() const { return access().may_upload && bucket().may_evict(); }
  template <class T>
  [[nodiscard]] std::function<void(result<T>)> then(std::function<void(result<T>)> handle) const {
    return in_actor<T>(actor, std::move(handle));
  }
};

// The pauses between attempts that fail.
class retry_pause {
public:
  explicit retry_pause(duration longest)
      : longest_(std::clamp<duration>(longest, std::chrono::seconds{1}, std::chrono::seconds{30})) {}

  [[nodiscard]] bool is_over(instant now) const { return now >= until_; }
  [[nodiscard]] std::optional<instant> end(instant now) const {
    return is_over(now) ? std::nullopt : std::optional{until_};
  }
  void begin(instant now) {
    until_ = now + next_;
    next_ = std::min(2 * next_, longest_);
  }
  void reset() { *this = retry_pause{longest_}; }

private:
  duration longest_;
  duration next_ = std::chrono::milliseconds{50};
  instant until_{};
};

inline std::optional<instant> earlier_of(std::optional<instant> a, std::optional<instant> b) {
  return a && b ? std::min(a, b) : a ? a : b;
}

} // namespace pessoa::actors

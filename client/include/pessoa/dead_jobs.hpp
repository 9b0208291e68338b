// Lists the jobs of a queue that are dead now, and retries or discards selected ones. queue_admin does so with all of them.
//
// These functions read the queue's dead-letter topic. Errors: those of queue_admin::retry().
#pragma once

#include "pessoa/queue_admin.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

inline constexpr size_t dead_job_excerpt_bytes = 200;

// A dead letter that was not retried. Its texts come from workers and producers, and may have any bytes.
struct dead_job {
  int64_t letter = -1; // its offset in partition 0 of the dead-letter topic
  topic_partition at;  // of its record
  int64_t offset = -1;
  int64_t deliveries = 0;
  int64_t died_ms = 0; // when the letter was written, since 1970
  std::string reason = {};
  // At most the first dead_job_excerpt_bytes of the letter's copy. None: it is null, or the letter has no copy.
  std::optional<std::string> key_start = {}, value_start = {};
};

struct dead_job_page {
  std::string letter_topic;
  std::vector<dead_job> jobs = {};  // oldest first
  std::optional<int64_t> next = {}; // the first letter of the following page; none: this is the last
  int64_t dead = 0;                 // the queue's count, which includes records whose letters are gone
  int32_t hidden_topics = 0;        // the user may not describe them, and their jobs are left out
};

// Up to `limit` jobs, from the letter `first` on.
result<dead_job_page> list_dead_jobs(const cluster& on, std::string_view queue, int64_t first = 0,
                                     size_t limit = 1'000);

// Delivers the records of these letters again; a later retry of all does not repeat them. A letter that was retried before does
// nothing, and is not counted. Errors also: not_found (one is no letter of this queue; then none is retried);
// invalid_argument (too many older jobs of a partition were passed over).
result<retry_report> retry_dead_jobs(const cluster& on, std::string_view queue,
                                     const std::vector<int64_t>& letters, const retry_options& options = {});
// The same for queue_admin::discard().
result<retry_report> discard_dead_jobs(const cluster& on, std::string_view queue,
                                       const std::vector<int64_t>& letters,
                                       const retry_options& options = {});

} // namespace pessoa::client

// The limits of a worker that runs jobs, by a program or by a URL, and the reasons for its end.
#pragma once

#include "pessoa/queue.hpp"
#include "schema/base/joined.hpp"
#include "services/program/repeated_rows.hpp"

namespace pessoa::jobs {

struct job_limits {
  int64_t parallel = 1;
  std::optional<int64_t> count;
  std::optional<std::chrono::milliseconds> timeout;
  program::repeat_policy repeated_rows = program::repeat_policy::stop;
};

struct stop_cause {
  enum class kind : uint8_t { interrupted, counted, empty, failed } is = kind::failed;
  client::error failure = {};
};

inline std::string name_of_job(const client::queue_worker::job& job) {
  return joined(client::to_string(client::topic_partition{std::string{job->topic}, job->partition}),
                " offset ", job->offset, ", delivery ", job.deliveries());
}

} // namespace pessoa::jobs

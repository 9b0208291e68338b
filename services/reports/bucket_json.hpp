// The bucket's status, for `pessoa bucket` and the HTTP API.
#pragma once

#include "pessoa/bucket_admin.hpp"
#include "services/program/json.hpp"

namespace pessoa::reports {

// The partitions of one topic together.
struct bucket_topic {
  std::string name;
  std::string state, reason; // of the partition that is worst off
  size_t partitions = 0, unknown = 0;
  uint64_t objects = 0, bucket_bytes = 0, abandoned_objects = 0, waiting_bytes = 0;
  int64_t evicted_records = 0; // counted by offsets
  std::optional<std::chrono::milliseconds> waiting_for = {};
};
std::vector<bucket_topic> bucket_topics(const client::bucket_status& status);

// Removes what is about other topics.
void keep_bucket_topic(client::bucket_status& status, const std::string& topic);

// Sentences about all that a person must mend, or that has not answered.
std::vector<std::string> bucket_problems(const client::bucket_status& status);

program::json bucket_as_json(const client::bucket_status& status);

} // namespace pessoa::reports

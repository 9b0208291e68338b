// The request for a job, and the meaning of an answer. No I/O.
#pragma once

#include "pessoa/record.hpp"
#include "schema/http/http_transport.hpp"

namespace pessoa::jobs {

// Without a URL; its body borrows from the job. `topic_id`: of the topic that first had the record.
// Error: invalid_record, if the key and the headers are too large for any server.
result<http_request> make_job_request(const client::received& job, const std::string& queue,
                                      const std::string& topic_id, int deliveries);

struct post_result {
  std::optional<http_response> answer;
  bool was_sent = true;
  std::string text = {}; // for people, without secrets; may be empty for a success
};

enum class job_fate : uint8_t {
  accepted,
  rejected,
  released,
  refused,     // by a server that is busy: no delivery
  unreachable, // likewise
};
job_fate judge(const post_result& outcome);

} // namespace pessoa::jobs

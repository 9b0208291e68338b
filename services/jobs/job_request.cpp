#include "services/jobs/job_request.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <array>

namespace pessoa::jobs {

namespace {

constexpr size_t header_bytes_max = 64 << 10;

// A record must not frame or route the request, log it in, or speak for the worker.
bool is_reserved(const std::string& name) {
  constexpr std::array<std::string_view, 16> names{
      "authorization", "connection", "content-length", "cookie",
      "expect",        "forwarded",  "host",           "idempotency-key",
      "keep-alive",    "te",         "trailer",        "transfer-encoding",
      "upgrade",       "via",        "x-real-ip",      "x-http-method-override"};
  return std::ranges::contains(names, name) || name.starts_with("pessoa-") || name.starts_with("proxy-")
         || name.starts_with("x-forwarded-");
}

// Frameworks that turn headers into variables take _ for -.
bool passes_as_it_is(const client::header_ref& header) {
  auto name = lower_case(header.key);
  std::ranges::replace(name, '_', '-');
  const auto value = header.value.value_or("");
  return !name.empty() && percent_encode(name) == name && !is_reserved(name) && !value.starts_with(' ')
         && !value.ends_with(' ') && std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; });
}

} // namespace

result<http_request> make_job_request(const client::received& job, const std::string& queue,
                                      const std::string& topic_id, int deliveries) {
  http_request out{
      "POST",
      "",
      {{"Idempotency-Key", joined(percent_encode(queue), '-', topic_id, '-', job.partition, '-', job.offset)},
       {"Pessoa-Queue", percent_encode(queue)},
       {"Pessoa-Topic", std::string{job.topic}},
       {"Pessoa-Partition", std::to_string(job.partition)},
       {"Pessoa-Offset", std::to_string(job.offset)},
       {"Pessoa-Timestamp", std::to_string(job.timestamp_ms)},
       {"Pessoa-Deliveries", std::to_string(deliveries)}},
      job.value.value_or("")};
  out.may_be_slow = true;
  auto& headers = out.headers;
  if (job.key) headers.emplace_back("Pessoa-Key", percent_encode(*job.key));
  if (!job.value) headers.emplace_back("Pessoa-Tombstone", "true");
  for (const auto& each : job.headers)
    if (passes_as_it_is(each))
      headers.emplace_back(each.key, each.value.value_or(""));
    else
      headers.emplace_back("Pessoa-Header-" + percent_encode(each.key),
                           percent_encode(each.value.value_or("")));
  if (std::ranges::none_of(headers,
                           [](const auto& each) { return lower_case(each.first) == "content-type"; }))
    headers.emplace_back("Content-Type", "application/json");
  size_t bytes = 0;
  for (const auto& [name, value] : headers)
    bytes += name.size() + value.size();
  if (bytes > header_bytes_max)
    return error{ec::invalid_record,
                 joined("its key and headers need more than ", header_bytes_max, " bytes in a request")};
  return out;
}

job_fate judge(const post_result& outcome) {
  if (!outcome.answer) return outcome.was_sent ? job_fate::released : job_fate::unreachable;
  const auto status = outcome.answer->status;
  if (outcome.answer->succeeded()) return job_fate::accepted;
  if (status == 429 || status == 503) return job_fate::refused;
  return status == 422 ? job_fate::rejected : job_fate::released;
}

} // namespace pessoa::jobs

#include "services/common/reports/dead_job_json.hpp"

#include "services/common/formats/printable_text.hpp"

#include <utility>

namespace pessoa::cli {

json dead_jobs_as_json(const client::dead_job_page& page) {
  const auto excerpt = [](const std::optional<std::string>& bytes) {
    return bytes ? json(printable_text(*bytes)) : json(nullptr);
  };
  auto jobs = json::array();
  for (const auto& job : page.jobs)
    jobs.push_back({{"letter", job.letter},
                    {"topic", job.at.topic},
                    {"partition", job.at.partition},
                    {"offset", job.offset},
                    {"deliveries", job.deliveries},
                    {"diedMs", job.died_ms},
                    {"reason", printable_text(job.reason)},
                    {"keyStart", excerpt(job.key_start)},
                    {"valueStart", excerpt(job.value_start)}});
  return {{"letterTopic", page.letter_topic},
          {"jobs", std::move(jobs)},
          {"next", page.next ? json(*page.next) : json(nullptr)},
          {"dead", page.dead},
          {"hiddenTopics", page.hidden_topics}};
}

} // namespace pessoa::cli

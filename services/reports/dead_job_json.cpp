#include "services/reports/dead_job_json.hpp"

#include "schema/base/printable.hpp"

#include <utility>

namespace pessoa::reports {

program::json dead_jobs_as_json(const client::dead_job_page& page) {
  const auto excerpt = [](const std::optional<std::string>& bytes) {
    return bytes ? program::json(printable_text(*bytes)) : program::json(nullptr);
  };
  auto jobs = program::json::array();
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
          {"next", page.next ? program::json(*page.next) : program::json(nullptr)},
          {"dead", page.dead},
          {"hiddenTopics", page.hidden_topics}};
}

} // namespace pessoa::reports

// The dead jobs of a queue as JSON.
#pragma once

#include "pessoa/dead_jobs.hpp"
#include "services/common/program/json.hpp"

namespace pessoa::cli {

// {letterTopic, jobs: [{letter, topic, partition, offset, deliveries, diedMs, reason, keyStart, valueStart}], next, dead,
//  hiddenTopics}. The texts have passed printable_text().
json dead_jobs_as_json(const client::dead_job_page& page);

} // namespace pessoa::cli

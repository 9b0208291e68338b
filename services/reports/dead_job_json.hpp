// The dead jobs of a queue as JSON.
#pragma once

#include "pessoa/dead_jobs.hpp"
#include "services/program/json.hpp"

namespace pessoa::reports {

// {letterTopic, jobs: [{letter, topic, partition, offset, deliveries, diedMs, reason, keyStart, valueStart}], next, dead,
//  hiddenTopics}. The texts have passed printable_text().
program::json dead_jobs_as_json(const client::dead_job_page& page);

} // namespace pessoa::reports

// The condition of each stream application, gathered in a few round trips, for summaries.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/streams/status.hpp"
#include "services/program/json.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::reports {

struct application_condition {
  std::string application;            // also the id of its consumer group
  std::optional<size_t> workers = {}; // none: the group could not be described
  streams::application_status status = {};
  bool is_denied = false; // the user may not read its group or its reports; `status.problem` says which
};

// The applications that own one of `topics`, in order of id. A node that answers nothing for `patience` is given up, and the
// applications that need it have a `status.problem`. Errors: those of cluster::topic().
client::result<std::vector<application_condition>>
gather_application_conditions(const client::cluster& cluster, const std::vector<client::topic_info>& topics,
                              std::chrono::milliseconds patience);

// One phrase without the error's text, such as "stopped on purpose".
std::string explain_condition(const streams::application_status& status);

// {condition, since, statement, lastError: {message, remedy, time, endedWorker, atStart, past, statement}, counts: {lateRecords,
// unmatchedRecords, badRecords, badRows, withdrawnResults, missingRows, missingResults, missingRowCause, missingResultCause},
// problem}; unknown parts are null.
program::json application_status_as_json(const streams::application_status& status);

} // namespace pessoa::reports

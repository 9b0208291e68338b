// The stream applications of a cluster, and their JSON, for `pessoa streams` and the HTTP API.
#pragma once

#include "pessoa/streams/run.hpp"
#include "services/program/json.hpp"

#include <set>

namespace pessoa::reports {

// Its lags are counted in records where that is cheap.
struct application_report : streams::application_description {
  std::set<std::pair<size_t, int32_t>> bounded = {}; // stage and task, where the lag is an upper bound

  [[nodiscard]] bool is_lag_exact(size_t stage, const streams::task_description& task) const {
    return task.lag && !bounded.contains({stage, task.partition});
  }
};
using applications = std::map<std::string, application_report>; // by id

// Errors: those of streams::describe().
client::result<application_report> report_application(const client::cluster& cluster, const std::string& id);

// Those that own one of these topics, and that the user may see.
client::result<applications> find_applications(const client::cluster& cluster,
                                               const std::vector<std::string>& topics);

program::json application_as_json(const std::string& id, const application_report& found);
program::json applications_as_json(const applications& all);

} // namespace pessoa::reports

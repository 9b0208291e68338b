#include "tools/common/reports/application_json.hpp"

namespace pessoa::cli {

json application_as_json(const std::string& id, const streams::application_description& found) {
  json out{{"application", id},
           {"state", found.state},
           {"workers", found.workers},
           {"stages", json::array()},
           {"names", json::array()}};
  for (const auto& stage : found.stages) {
    auto tasks = json::array();
    for (const auto& task : stage.tasks)
      tasks.push_back({{"partition", task.partition},
                       {"owner", task.owner.empty() ? json{} : json(task.owner)},
                       {"host", task.owner.empty() ? json{} : json(task.host)},
                       {"lag", task.lag ? json(*task.lag) : json{}}});
    out["stages"].push_back({{"inputs", stage.inputs}, {"outputs", stage.outputs}, {"tasks", tasks}});
  }
  for (const auto& [name, definition] : found.names)
    out["names"].push_back({{"name", name}, {"definition", definition}});
  return out;
}

} // namespace pessoa::cli

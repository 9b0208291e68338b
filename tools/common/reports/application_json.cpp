#include "tools/common/reports/application_json.hpp"

#include "tools/common/program/status.hpp"

namespace pessoa::cli {

// Each application has a topic APP.topology, but a user may give any topic such a name.
client::result<applications> find_applications(const client::cluster& cluster,
                                               const std::vector<std::string>& topics) {
  constexpr std::string_view suffix = ".topology";
  applications out;
  for (const auto& topic : topics) {
    if (!topic.ends_with(suffix)) continue;
    auto id = topic.substr(0, topic.size() - suffix.size());
    auto found = streams::describe(cluster, id);
    if (found) {
      if (!found->stages.empty()) out.emplace(std::move(id), std::move(*found));
    } else if (const int status = status_of(found.error().code);
               status != exit_usage && status != exit_not_found && status != exit_denied) {
      return found.error();
    }
  }
  return out;
}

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

json applications_as_json(const applications& all) {
  auto list = json::array();
  for (const auto& [id, found] : all)
    list.push_back(application_as_json(id, found));
  return {{"applications", std::move(list)}};
}

} // namespace pessoa::cli

#include "services/reports/application_json.hpp"

#include "schema/base/result.hpp"
#include "services/program/status.hpp"
#include "services/reports/application_conditions.hpp"
#include "services/reports/record_counts.hpp"

namespace pessoa::reports {

namespace {

// Partitions whose leaders do not answer are left out.
client::result<client::partition_ranges>
find_unprocessed(const client::admin& admin, const std::string& id,
                 const std::vector<streams::stage_description>& stages) {
  const auto group = admin.describe_group(id);
  if (!group && group.error().code != ec::not_found) return group.error();
  client::partition_ranges ranges;
  for (const auto& stage : stages)
    for (const auto& topic : stage.inputs) {
      const auto input = admin.describe_topic(topic);
      if (!input && input.error().code == ec::unknown_topic) continue;
      if (!input) return input.error();
      for (const auto& each : input->partitions)
        if (!each.error) ranges[{topic, each.partition.index}] = {each.log_start, each.high_watermark};
    }
  if (group)
    for (const auto& stored : group->offsets)
      if (const auto range = ranges.find(stored.at); range != ranges.end())
        range->second.start = std::max(range->second.start, stored.committed);
  return ranges;
}

} // namespace

client::result<application_report> report_application(const client::cluster& cluster, const std::string& id) {
  PESSOA_TRY(auto described, streams::describe(cluster, id));
  application_report out{std::move(described)};
  // Where a leader is missing, asking again would wait as long again.
  bool is_complete = true;
  for (size_t i = 0; i < out.stages.size(); ++i)
    for (const auto& task : out.stages[i].tasks) {
      if (task.lag > 0) out.bounded.emplace(i, task.partition);
      is_complete = is_complete && task.lag;
    }
  if (out.bounded.empty() || !is_complete) return out;
  PESSOA_TRY(const auto ranges, find_unprocessed(client::admin{cluster}, id, out.stages));
  const auto counts = count_records(cluster, ranges);
  for (size_t i = 0; i < out.stages.size(); ++i)
    for (auto& task : out.stages[i].tasks) {
      record_count total;
      size_t counted_inputs = 0;
      for (const auto& topic : out.stages[i].inputs)
        if (const auto count = counts.find({topic, task.partition}); count != counts.end()) {
          total.records += count->second.records;
          total.is_exact = total.is_exact && count->second.is_exact;
          ++counted_inputs;
        }
      if (task.lag == 0 || counted_inputs < out.stages[i].inputs.size()) continue;
      task.lag = total.records;
      if (total.is_exact) out.bounded.erase({i, task.partition});
    }
  return out;
}

// Each application has a topic APP.topology, but a user may give any topic such a name.
client::result<applications> find_applications(const client::cluster& cluster,
                                               const std::vector<std::string>& topics) {
  constexpr std::string_view suffix = ".topology";
  applications out;
  for (const auto& topic : topics) {
    if (!topic.ends_with(suffix)) continue;
    auto id = topic.substr(0, topic.size() - suffix.size());
    auto found = report_application(cluster, id);
    if (found) {
      if (!found->stages.empty() || found->status.last_error) out.emplace(std::move(id), std::move(*found));
    } else if (const int status = program::status_of(found.error().code); status != program::exit_usage
                                                                          && status != program::exit_not_found
                                                                          && status != program::exit_denied) {
      return found.error();
    }
  }
  return out;
}

program::json application_as_json(const std::string& id, const application_report& found) {
  program::json out{{"application", id},
                    {"state", found.state},
                    {"workers", found.workers},
                    {"stages", program::json::array()},
                    {"names", program::json::array()}};
  for (size_t i = 0; i < found.stages.size(); ++i) {
    const auto& stage = found.stages[i];
    auto tasks = program::json::array();
    for (const auto& task : stage.tasks)
      tasks.push_back({{"partition", task.partition},
                       {"owner", task.owner.empty() ? program::json{} : program::json(task.owner)},
                       {"host", task.owner.empty() ? program::json{} : program::json(task.host)},
                       {"lag", task.lag ? program::json(*task.lag) : program::json{}},
                       {"lagExact", found.is_lag_exact(i, task)}});
    out["stages"].push_back({{"inputs", stage.inputs}, {"outputs", stage.outputs}, {"tasks", tasks}});
  }
  for (const auto& [name, definition] : found.names)
    out["names"].push_back({{"name", name}, {"definition", definition}});
  out.update(application_status_as_json(found.status));
  return out;
}

program::json applications_as_json(const applications& all) {
  auto list = program::json::array();
  for (const auto& [id, found] : all)
    list.push_back(application_as_json(id, found));
  return {{"applications", std::move(list)}};
}

} // namespace pessoa::reports

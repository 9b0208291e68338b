// pessoa connect list | status [NAME]
#include "services/connect/command/status.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/units.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/record_counts.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using program::json;

struct task_row {
  std::string task;
  task_status status;
  const client::group_member* owner = nullptr;
  std::optional<reports::record_count> lag = {}; // of a sink
};

task_row row_for(const description& of, const std::string& task, const client::topic_partition& at) {
  task_row row{task};
  if (const auto reported = of.state.tasks.find(task); reported != of.state.tasks.end())
    row.status = reported->second.status;
  row.status.gauges.erase("lag");
  row.owner = of.owner_of(at);
  if (row.owner == nullptr) row.status.state = "stopped";
  return row;
}

struct task_table {
  std::vector<task_row> rows;
  std::vector<std::string> missing_topics; // of a sink; they have no rows
};

result<task_table> tasks_of(const client::cluster& cluster, const std::string& name, const description& of) {
  task_table out;
  auto& rows = out.rows;
  if (const auto setup = of.state.tasks.find(setup_task);
      setup != of.state.tasks.end() && setup->second.status.state != "running")
    rows.push_back({setup_task, setup->second.status});
  for (int32_t number = 0; number < of.source_tasks; ++number)
    rows.push_back(row_for(of, std::to_string(number), {state_topic_of(name), number}));
  client::partition_ranges unwritten;
  std::map<client::topic_partition, size_t> row_numbers;
  for (const auto& topic : of.state.topics) {
    if (is_topic_pattern(topic)) continue; // nothing matches it
    const auto input = client::admin{cluster}.describe_topic(topic);
    if (!input && input.error().code == ec::unknown_topic) {
      out.missing_topics.push_back(topic);
      continue;
    }
    if (!input) return input.error();
    for (const auto& each : input->partitions) {
      const client::topic_partition at{topic, each.partition.index};
      row_numbers[at] = rows.size();
      rows.push_back(row_for(of, to_string(at), at));
      const auto stored = std::ranges::find(of.group.offsets, at, &client::group_offset::at);
      const auto position =
          std::max(each.log_start, stored == of.group.offsets.end() ? 0 : stored->committed);
      if (!each.error) unwritten[at] = {position, each.high_watermark};
    }
  }
  for (const auto& [at, count] : reports::count_records(cluster, unwritten))
    rows[row_numbers.at(at)].lag = count;
  return out;
}

json row_as_json(const task_row& row) {
  const auto& status = row.status;
  return {{"task", row.task},
          {"state", status.state},
          {"owner", row.owner != nullptr ? json(row.owner->id) : json{}},
          {"host", row.owner != nullptr ? json(row.owner->host) : json{}},
          {"lag", row.lag ? json(row.lag->records) : json{}},
          {"lagExact", row.lag && row.lag->is_exact},
          {"gauges", status.gauges},
          {"lastError",
           status.error.empty()
               ? json{}
               : json{{"message", status.error}, {"remedy", status.remedy}, {"time", status.error_ms}}}};
}

std::string age_of(int64_t time_ms) {
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const auto seconds = std::max<int64_t>(0, now.count() - time_ms) / 1000;
  return seconds < 120    ? joined(seconds, " s")
         : seconds < 7200 ? joined(seconds / 60, " min")
                          : joined(seconds / 3600, " h");
}

std::string rows_as_text(const std::vector<task_row>& rows) {
  program::table tasks{{"task", "state", ">lag", "owner", "host"}};
  std::string details;
  for (const auto& [task, status, owner, lag] : rows) {
    const auto bytes = status.gauges.find("lag_bytes");
    tasks.row({task, status.state,
               lag                            ? reports::count_as_text(lag->records, lag->is_exact)
               : bytes != status.gauges.end() ? format_bytes(static_cast<double>(bytes->second))
                                              : "-",
               owner != nullptr ? owner->id : "-", owner != nullptr ? owner->host : "-"});
    for (const auto& [name, value] : status.gauges)
      if (name != "lag_bytes") details += printable(joined(task, ": ", name, ' ', value)) + '\n';
    if (status.state == "waiting")
      details += printable(joined(task, ": ", status.error)) + '\n';
    else if (!status.error.empty())
      details += printable(joined(task, ": last error, ", age_of(status.error_ms), " ago: ", status.error,
                                  status.remedy.empty() ? "" : "; ", status.remedy))
                 + '\n';
  }
  const bool has_bound =
      std::ranges::any_of(rows, [](const auto& row) { return row.lag && !row.lag->is_exact; });
  return tasks.text() + (has_bound ? reports::upper_bound_note : "") + details;
}

result<std::vector<std::string>> connector_names(const client::cluster& cluster) {
  PESSOA_TRY(const auto topics, cluster.topics());
  const auto prefix = state_topic_of("");
  std::vector<std::string> names;
  for (const auto& topic : topics)
    if (topic.name.starts_with(prefix) && is_connector_name(topic.name.substr(prefix.size())))
      names.push_back(topic.name.substr(prefix.size()));
  return names;
}

struct connector_status {
  json fields;
  std::string text;
  std::vector<std::string> list_row;
};

// "1 blocked, 2 running"
std::string count_states(const std::vector<task_row>& rows) {
  std::map<std::string, int> counts;
  for (const auto& row : rows)
    ++counts[row.status.state];
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const auto& [state, count] : counts)
    parts.push_back(joined(count, ' ', state));
  return parts.empty() ? "-" : program::join(parts, ", ");
}

// Of all connectors if `only` is empty.
result<std::vector<connector_status>> read_statuses(const client::cluster& cluster, const std::string& only) {
  PESSOA_TRY(const auto names, only.empty() ? connector_names(cluster) : std::vector{only});
  std::vector<connector_status> all;
  for (const auto& name : names) {
    const auto found = describe_connector(cluster, name);
    const bool is_foreign =
        !found && (found.error().code == ec::invalid_config || found.error().code == ec::not_found);
    if (is_foreign && only.empty()) continue;
    if (!found) return found.error();
    PESSOA_TRY(const auto tasks, tasks_of(cluster, name, *found));
    const auto& rows = tasks.rows;
    const auto workers = found->group.members.size();
    auto& status = all.emplace_back();
    status.fields = {
        {"name", name}, {"type", found->state.type}, {"workers", workers}, {"tasks", json::array()}};
    std::ranges::transform(rows, std::back_inserter(status.fields["tasks"]), row_as_json);
    status.text = joined(name, " (", printable(found->state.type), "): ", workers,
                         workers == 1 ? " worker\n" : " workers\n", rows_as_text(rows));
    status.list_row = {name, found->state.type, std::to_string(workers), count_states(rows)};
    status.fields["missingTopics"] = tasks.missing_topics;
    status.fields["warnings"] = found->state.warnings();
    for (const auto& warning : found->state.warnings())
      status.text += printable("warning: " + warning) + '\n';
    for (const auto& topic : tasks.missing_topics)
      status.text += printable(joined("its topic ", topic,
                                      " does not exist; create it, or take it out of the sink's topics"))
                     + '\n';
    if (workers == 0 && (rows.empty() || rows.front().task != setup_task))
      status.text += joined("no worker runs it; start one with 'pessoa connect run FILE', where FILE has [",
                            found->source_tasks > 0 ? "source." : "sink.", name,
                            "], or the service with 'systemctl start pessoa-connect'\n");
  }
  return all;
}

std::string statuses_as_text(const std::vector<connector_status>& all) {
  std::string out;
  for (const auto& status : all)
    out += (out.empty() ? "" : "\n") + status.text;
  return out;
}

std::string statuses_as_list(const std::vector<connector_status>& all) {
  program::table rows{{"name", "type", ">workers", "tasks"}};
  for (const auto& status : all)
    rows.row(status.list_row);
  return rows.text();
}

result<void> print_statuses(program::console& term, const command_options& o,
                            std::string (*as_text)(const std::vector<connector_status>&)) {
  PESSOA_TRY(const auto cluster, program::connect(o.connection, term));
  if (o.as_json) {
    PESSOA_TRY(const auto all, connectors_as_json(cluster, o.name));
    term.data_line(program::print(all));
    return {};
  }
  PESSOA_TRY(const auto all, read_statuses(cluster, o.name));
  if (all.empty())
    term.say("no connector has run on this cluster");
  else
    term.write(as_text(all));
  return {};
}

} // namespace

result<json> connectors_as_json(const client::cluster& cluster, const std::string& only) {
  PESSOA_TRY(const auto all, read_statuses(cluster, only));
  auto list = json::array();
  for (const auto& status : all)
    list.push_back(status.fields);
  return json{{"connectors", list}};
}

int list_connectors(program::console& term, const command_options& o) {
  const auto printed = print_statuses(term, o, statuses_as_list);
  return printed ? program::exit_ok : program::fail(term, printed.error());
}

int show_status(program::console& term, const command_options& o) {
  const auto printed = print_statuses(term, o, statuses_as_text);
  return printed ? program::exit_ok : program::fail(term, printed.error());
}

} // namespace pessoa::connect

// pessoa streams list | describe APP | reset APP --yes | delete APP --yes
#include "pessoa/streams/run.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_ownership.hpp"
#include "services/connect/command/topic_readers.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/application_json.hpp"
#include "services/reports/record_counts.hpp"
#include "tools/cli/streams/commands.hpp"
#include "tools/cli/streams/status_text.hpp"

namespace pessoa::cli {

namespace {

struct application_options {
  program::connection_options connection;
  std::string application;
  bool yes = false;
  bool as_json = false;
};

std::string application_as_text(const std::string& id, const reports::application_report& found) {
  auto out = id + ": " + std::to_string(found.workers) + (found.workers == 1 ? " worker, " : " workers, ")
             + found.state + "\n" + status_as_text(found.status);
  for (size_t i = 0; i < found.stages.size(); ++i) {
    const auto& stage = found.stages[i];
    program::table tasks{{">task", ">lag", "owner", "host"}};
    for (const auto& task : stage.tasks)
      tasks.row({std::to_string(task.partition),
                 task.lag ? reports::count_as_text(*task.lag, found.is_lag_exact(i, task)) : "?",
                 task.owner.empty() ? "-" : task.owner, task.owner.empty() ? "-" : task.host});
    out += "\nstage " + std::to_string(i + 1) + ": " + program::join(stage.inputs, ", ") + " -> "
           + (stage.outputs.empty() ? "nothing" : program::join(stage.outputs, ", ")) + "\n" + tasks.text();
  }
  if (!found.bounded.empty()) out += reports::upper_bound_note;
  program::table names{{"name", "definition"}};
  for (const auto& [name, definition] : found.names)
    names.row({name, definition});
  return found.names.empty() ? out : out + "\n" + names.text();
}

std::string applications_as_text(const reports::applications& all) {
  program::table rows{
      {"application", "state", ">workers", ">tasks", ">lag", "condition", ">late", ">bad", ">withdrawn"}};
  bool has_bound = false;
  std::string errors;
  for (const auto& [id, found] : all) {
    size_t tasks = 0;
    int64_t lag = 0;
    bool is_lag_known = true;
    for (const auto& stage : found.stages)
      for (const auto& task : stage.tasks) {
        ++tasks;
        lag += task.lag.value_or(0);
        is_lag_known = is_lag_known && task.lag;
      }
    const auto counts = found.status.counts.value_or(streams::problem_counts{});
    const auto count_cell = [is_known = found.status.counts.has_value()](uint64_t count) {
      return is_known ? std::to_string(count) : "-";
    };
    rows.row({id, found.state, std::to_string(found.workers), std::to_string(tasks),
              is_lag_known ? reports::count_as_text(lag, found.bounded.empty()) : "?",
              std::string{streams::name_of(found.status.condition)}, count_cell(counts.late_records),
              count_cell(counts.bad_records + counts.bad_rows), count_cell(counts.withdrawn_results)});
    errors += summarize_error(id, found.status);
    has_bound = has_bound || (is_lag_known && !found.bounded.empty());
  }
  return rows.text() + (has_bound ? reports::upper_bound_note : "")
         + (errors.empty() ? "" : "\n" + errors + "'pessoa streams describe APP' has the remedy\n");
}

int list_applications(program::console& term, const application_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto topics = cluster->topics();
  if (!topics) return program::fail(term, topics.error());
  std::vector<std::string> names;
  for (const auto& topic : *topics)
    names.push_back(topic.name);
  const auto all = reports::find_applications(*cluster, names);
  if (!all) return program::fail(term, all.error());
  if (o.as_json)
    term.data_line(program::print(reports::applications_as_json(*all)));
  else if (all->empty())
    term.say("no stream application has run on this cluster; 'pessoa sql' starts one with INSERT");
  else
    term.write(applications_as_text(*all));
  return program::exit_ok;
}

int describe_application(program::console& term, const application_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto found = reports::report_application(*cluster, o.application);
  if (!found) return program::fail(term, found.error());
  term.write(o.as_json ? program::print(reports::application_as_json(o.application, *found)) + "\n"
                       : application_as_text(o.application, *found));
  return program::exit_ok;
}

int reset_application(program::console& term, const application_options& o) {
  if (!o.yes)
    return term.usage("this deletes the application's state and offsets, and its next run writes all results "
                      "again: confirm with --yes",
                      "pessoa streams reset");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  std::vector<std::string> outputs;
  if (const auto before = streams::describe(*cluster, o.application))
    for (const auto& stage : before->stages)
      outputs.insert(outputs.end(), stage.outputs.begin(), stage.outputs.end());
  const auto deleted = streams::reset(*cluster, o.application);
  if (!deleted) return program::fail_at_runtime(term, deleted.error());
  term.say("deleted the offsets of " + o.application + ", and " + program::join(*deleted, ", "));
  for (const auto& warning : pessoa::connect::describe_reading_sinks(*cluster, outputs))
    term.warn(warning);
  return program::exit_ok;
}

// The topology goes last, so the command can be repeated after a failure.
client::result<void> remove_application(const client::cluster& cluster, const std::string& id,
                                        program::console& term) {
  PESSOA_TRY(const auto before, streams::describe(cluster, id));
  const client::admin admin{cluster};
  if (before.workers == 0)
    for (const auto& stage : before.stages)
      for (const auto& name : stage.outputs)
        if (const auto output = cluster.topic(name);
            output && output->owner == joined(query_owner_prefix, id)) {
          PESSOA_CHECK(admin.set_owner(name, ""));
          term.say("topic " + name + " keeps its records, and anybody may write to it");
        }
  PESSOA_TRY(const auto deleted, streams::reset(cluster, id));
  term.say("deleted the offsets of " + id + ", and " + program::join(deleted, ", "));
  if (const auto letters = id + ".dead"; cluster.topic(letters))
    term.say("topic " + letters + " keeps its dead letters");
  return {};
}

int delete_application(program::console& term, const application_options& o) {
  if (!o.yes)
    return term.usage(
        "this deletes the application's state and offsets, and frees its output: confirm with --yes",
        "pessoa streams delete");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto removed = remove_application(*cluster, o.application, term);
  return removed ? program::exit_ok : program::fail_at_runtime(term, removed.error());
}

} // namespace

void add_streams_administration(program::command root, program::invocation& inv) {
  auto o = std::make_shared<application_options>();
  auto add = [&](const char* name, const char* about,
                 int (*action)(program::console&, const application_options&)) {
    auto sub = root.add_subcommand(name, about);
    program::add_connection(sub, o->connection);
    sub.callback([&inv, o, action] { inv.run = [&term = inv.term, o, action] { return action(term, *o); }; });
    return sub;
  };
  auto with_id = [&](program::command sub) {
    sub.add_text("APP", o->application, "The application id").required();
    return sub;
  };
  program::add_output(
      add("list", "All applications, with their condition, workers and lag", list_applications), o->as_json);
  program::add_output(
      with_id(add("describe", "An application's statement, last error and counts, and its tasks",
                  describe_application)),
      o->as_json);
  with_id(add("reset", "Delete the state and offsets of an application without workers; its output stays",
              reset_application))
      .add_flag("--yes", o->yes, "Do not ask");
  with_id(add("delete", "Remove an application without workers; its output stays, and loses its owner",
              delete_application))
      .add_flag("--yes", o->yes, "Do not ask");
}

} // namespace pessoa::cli

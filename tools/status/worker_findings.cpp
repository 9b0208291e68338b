// The findings about programs that report to the cluster: mirrors, connectors and queries.
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/program/values.hpp"
#include "services/reports/application_conditions.hpp"
#include "services/reports/mirror_status.hpp"
#include "tools/status/examination.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

namespace pessoa::status {

namespace {

struct trouble {
  status_severity severity;
  std::string predicate, remedy;
};

std::string reported_or(const std::string& remedy, std::string_view otherwise) {
  return remedy.empty() ? std::string{otherwise} : remedy;
}

std::string mirror_trouble_text(const reports::mirrored_partition& worst, int64_t count) {
  const auto reason =
      worst.verdict.reason.empty() ? "no mirror has reported for a minute" : worst.verdict.reason;
  return joined("the mirror of ", worst.at.topic, " is ", shown_state(worst.verdict),
                count > 1 ? " in " + counted_things(count, "partition") : "", ": ", reason);
}

// The stored status of a task stays when the task is gone, as after a change of a sink's topics.
bool is_present_task(const connect::description& of, const std::string& task) {
  if (task == connect::setup_task) return true;
  for (int32_t number = 0; number < of.source_tasks; ++number)
    if (task == std::to_string(number)) return true;
  // A sink's tasks are named TOPIC-PARTITION. The owner of a staged sink has all, also of no topic at all.
  if (of.group.members.empty() || of.owner_of({}) != nullptr)
    return std::count(of.state.topics.begin(), of.state.topics.end(), task.substr(0, task.rfind('-'))) > 0;
  for (const auto& member : of.group.members)
    for (const auto& at : member.assignment)
      if (task == client::to_string(at)) return true;
  return false;
}

std::optional<trouble> connector_trouble(const connect::description& of) {
  const bool has_workers = !of.group.members.empty();
  for (const std::string_view state : {"blocked", "retrying"})
    for (const auto& [task, reported] : of.state.tasks) {
      if (reported.status.state != state || !is_present_task(of, task)) continue;
      const auto remedy =
          reported_or(reported.status.remedy, "remove the cause; a worker that runs then goes on by itself");
      // A worker joins the group only after its setup.
      if (has_workers || task == connect::setup_task)
        return trouble{status_severity::failed, joined("is ", state, ": ", reported.status.error), remedy};
      return trouble{status_severity::failed,
                     joined("has no workers, and was ", state, " when they ended: ", reported.status.error),
                     remedy + "; start a worker with 'pessoa connect run'"};
    }
  for (const auto& [task, reported] : of.state.tasks)
    if (has_workers && reported.status.gauges.contains(connect::behind_gauge) && is_present_task(of, task))
      return trouble{status_severity::warning,
                     "is behind: records of " + task + " have waited more than two intervals for a commit",
                     "check the speed of its destination, or give it more workers or a longer interval"};
  // A sink without workers shows by its lag, which the cluster does not know for a source.
  if (!has_workers && of.source_tasks > 0)
    return trouble{
        status_severity::warning, "has no workers",
        "start a worker with 'pessoa connect run', or remove the connector if it is no longer needed"};
  return std::nullopt;
}

// No member owns the tasks of a deleted topic, so their stored states do not show the loss.
client::result<std::vector<trouble>>
find_connector_troubles(const client::cluster& cluster, const std::string& name,
                        const std::set<std::string_view>& listed_topics) {
  PESSOA_TRY(const auto of, connect::describe_connector(cluster, name));
  std::vector<trouble> out;
  const auto reported = connector_trouble(of);
  if (reported) out.push_back(*reported);
  for (const auto& warning : of.state.warnings())
    out.push_back({status_severity::warning, "may have a wrong copy: " + warning,
                   "empty its destination and run 'pessoa connect reset', or accept the copy with 'pessoa "
                   "connect acknowledge'"});
  for (const auto& topic : of.state.topics) {
    if (listed_topics.contains(topic) || connect::is_topic_pattern(topic)) continue;
    // The list also lacks hidden topics, and new ones.
    const auto found = cluster.topic(topic);
    if (found || is_denial(found.error())) continue;
    if (found.error().code != ec::unknown_topic) {
      if (out.empty()) return found.error();
      break;
    }
    const auto missing = joined("topic ", topic, " does not exist");
    if (reported && reported->predicate.find(missing) != std::string::npos) continue;
    const std::string remedy = "create the topic, or take it out of the sink's topics";
    out.push_back(of.group.members.empty()
                      ? trouble{status_severity::warning, "has no workers, and its " + missing, remedy}
                      : trouble{status_severity::failed, "cannot read: its " + missing, remedy});
  }
  return out;
}

std::optional<trouble> query_trouble(const streams::application_status& status) {
  const auto cause =
      status.last_error && !status.last_error->is_past ? ": " + status.last_error->message : "";
  const auto reported = cause.empty() ? "" : status.last_error->remedy;
  switch (status.condition) {
  case streams::condition::failed:
    return trouble{status_severity::failed, "has failed" + cause,
                   reported_or(reported, "remove the cause, and start it again")};
  case streams::condition::stalled:
    return trouble{status_severity::failed, "is stalled" + cause,
                   reported_or(reported, "remove the cause; it then goes on by itself")};
  case streams::condition::lost:
    return trouble{status_severity::failed, "has lost its workers, which were killed or cut off",
                   "start it again; it goes on from its last commit"};
  case streams::condition::restarting:
    return trouble{status_severity::warning, "is restarting after an error" + cause,
                   reported_or(reported, "wait; if it keeps restarting, remove the cause")};
  default:
    break;
  }
  if (!status.counts) return std::nullopt;
  std::string text;
  if (const auto rows = static_cast<int64_t>(status.counts->missing_rows); rows > 0)
    text = "leaves out " + counted_things(rows, "bad row") + " of a table";
  if (const auto results = static_cast<int64_t>(status.counts->missing_results); results > 0)
    text += joined(text.empty() ? "" : ", and ", "cannot compute ", counted_things(results, "result"));
  if (text.empty()) return std::nullopt;
  return trouble{status_severity::warning, text,
                 "correct or delete the rows that are at fault; the results then follow"};
}

// The counts never fall, so a warning ends a day after its latest record. Workers of release 0.5 report no time.
void judge_passed_records(const examination& exam, const status_subject& query,
                          const streams::application_status& status, part_findings& into) {
  if (!status.counts) return;
  const auto day_ago = std::chrono::system_clock::now().time_since_epoch() - std::chrono::hours{24};
  const auto warn = [&](uint64_t count, std::optional<int64_t> latest_ms, const char* noun, const char* fate,
                        const std::string& remedy) {
    if (count == 0 || (latest_ms && *latest_ms < day_ago / std::chrono::milliseconds{1})) return;
    const auto size = static_cast<int64_t>(count);
    const auto text =
        joined("has had ", counted_things(size, noun), ", ", fate,
               latest_ms ? "; the latest at " + program::format_time(timestamp{*latest_ms}) : "");
    auto& added =
        into.findings.emplace_back(exam.finding(status_severity::warning, query, text, remedy, size));
    added.is_about_past = true;
  };
  warn(status.counts->late_records, status.latest.late_ms, "late record", "which its results lack",
       "they are in topic " + query.name
           + ".dead; to count them, reset it, delete its output "
             "topic, and run it with a longer --grace");
  warn(status.counts->unmatched_records, status.latest.unmatched_ms, "unmatched record",
       "for which a joined table had no row",
       "write each row before its records, or let them wait for it with a longer --grace; to join them "
       "again, reset the query and delete its output topic");
}

} // namespace

part_findings examine_mirrors(const examination& exam, const std::vector<client::topic_info>& topics) {
  const command_words show_all{"mirror", "status"};
  const auto status = reports::read_mirror_status(exam.cluster, topics);
  if (!status) return {{exam.unexamined(status_part::mirrors, "the mirrors", status.error(), show_all)}};
  std::map<std::string, std::vector<const reports::mirrored_partition*>> troubled;
  for (const auto& partition : status->partitions)
    if (!partition.verdict.is_healthy()) troubled[partition.at.topic].push_back(&partition);
  part_findings out;
  for (const auto& [topic, partitions] : troubled) {
    const auto* worst =
        *std::max_element(partitions.begin(), partitions.end(),
                          [](const auto* a, const auto* b) { return a->verdict.state < b->verdict.state; });
    const auto count = std::count_if(partitions.begin(), partitions.end(), [worst](const auto* each) {
      return each->verdict.state == worst->verdict.state;
    });
    out.findings.push_back(exam.finding(status_severity::failed, status_part::mirrors,
                                        mirror_trouble_text(*worst, count),
                                        {"mirror", "status", "--topic", topic},
                                        "remove the cause, and start 'pessoa mirror run' if it has ended; if "
                                        "the source is gone for good, run 'pessoa mirror promote'"));
    out.findings.back().name = topic;
  }
  for (const auto& text : status->left_out)
    out.findings.push_back(exam.finding(status_severity::failed, status_part::mirrors,
                                        "a mirror leaves something out: " + text, show_all,
                                        "remove the cause, or copy that part in another way"));
  return out;
}

part_findings examine_connectors(const examination& exam, const std::vector<client::topic_info>& topics) {
  const auto prefix = connect::state_topic_of("");
  std::set<std::string> sorted;
  std::set<std::string_view> listed;
  for (const auto& topic : topics) {
    listed.insert(topic.name);
    if (topic.name.starts_with(prefix)) sorted.insert(topic.name.substr(prefix.size()));
  }
  const std::vector<std::string> names{sorted.begin(), sorted.end()};
  std::vector<client::result<std::vector<trouble>>> verdicts(names.size(), std::vector<trouble>{});
  for_each_in_parallel(names.size(), [&](size_t index) {
    verdicts[index] = find_connector_troubles(exam.cluster, names[index], listed);
  });
  part_findings out;
  unexamined_subjects unexamined;
  for (size_t i = 0; i < names.size(); ++i) {
    const status_subject connector{status_part::connectors, "connector", names[i], {"connect", "status"}};
    if (const auto& verdict = verdicts[i]) {
      out.group_owners.emplace(connect::state_topic_of(names[i]), connector);
      for (const auto& each : *verdict)
        out.findings.push_back(exam.finding(each.severity, connector, each.predicate, each.remedy));
    } else if (verdict.error().code != ec::invalid_config && verdict.error().code != ec::not_found) {
      // Those two errors mean that a user has given another topic such a name.
      unexamined.add(connector, verdict.error());
    }
  }
  unexamined.report(exam, {"connect", "status"}, out);
  return out;
}

part_findings examine_queries(const examination& exam, const std::vector<client::topic_info>& topics) {
  const command_words show_all{"streams", "list"};
  const auto all = reports::gather_application_conditions(exam.cluster, topics, exam.patience());
  if (!all) return {{exam.unexamined(status_part::queries, "the queries", all.error(), show_all)}};
  part_findings out;
  unexamined_subjects unexamined;
  for (const auto& each : *all) {
    const status_subject query{status_part::queries, "query", each.application, {"streams", "describe"}};
    out.group_owners.emplace(each.application, query);
    if (const auto found = query_trouble(each.status))
      out.findings.push_back(exam.finding(found->severity, query, found->predicate, found->remedy));
    judge_passed_records(exam, query, each.status, out);
    if (each.status.condition == streams::condition::unknown || !each.status.problem.empty())
      unexamined.add(query, {each.is_denied ? ec::denied : ec::timed_out, each.status.problem});
  }
  unexamined.report(exam, show_all, out);
  return out;
}

} // namespace pessoa::status

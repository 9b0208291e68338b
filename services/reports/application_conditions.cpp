#include "services/reports/application_conditions.hpp"

#include "client/group_survey.hpp"
#include "client/scan.hpp"
#include "schema/base/result.hpp"
#include "services/program/status.hpp"
#include "services/streams/status/judgement.hpp"
#include "services/streams/status/report_reading.hpp"

#include <future>
#include <map>
#include <string_view>

namespace pessoa::reports {

namespace {

client::result<client::group_description> describe_known_group(const client::cluster& cluster,
                                                               const std::string& id) {
  auto group = client::admin{cluster}.describe_group(id);
  if (!group && group.error().code == ec::not_found) return client::group_description{};
  return group;
}

client::result<client::group_description> find_surveyed_group(const client::group_survey& survey,
                                                              const std::string& id) {
  for (const auto& each : survey.groups) {
    if (each.group.id != id) continue;
    if (each.failure) return *each.failure;
    client::group_description out;
    out.group = each.group;
    out.offsets = each.offsets;
    for (const auto& member : each.member_ids)
      out.members.emplace_back().id = member;
    return out;
  }
  if (!survey.unlisted.empty()) return survey.unlisted.front();
  return client::group_description{};
}

application_condition judge_application(const std::string& id,
                                        const client::result<streams::application_reports>& reports,
                                        const client::result<client::group_description>& group) {
  application_condition out{id};
  if (!group) {
    out.status.problem = "its group cannot be described: " + group.error().message;
    out.is_denied = program::status_of(group.error().code) == program::exit_denied;
    return out;
  }
  out.workers = group->members.size();
  out.status = reports ? streams::judge(*reports, *group)
                       : streams::judge_without_reports(group->members.size(), reports.error());
  out.is_denied = !reports && program::status_of(reports.error().code) == program::exit_denied;
  return out;
}

program::json text_or_null(const std::string& text) {
  return text.empty() ? program::json(nullptr) : program::json(text);
}

} // namespace

client::result<std::vector<application_condition>>
gather_application_conditions(const client::cluster& cluster, const std::vector<client::topic_info>& topics,
                              std::chrono::milliseconds patience) {
  constexpr std::string_view suffix = ".topology";
  std::map<std::string, std::string> topology_ids; // by application
  for (const auto& topic : topics)
    if (topic.name.ends_with(suffix) && client::is_compacted(topic))
      topology_ids[topic.name.substr(0, topic.name.size() - suffix.size())] = topic.id;
  std::vector<application_condition> out;
  if (topology_ids.empty()) return out;

  auto reading =
      std::async(std::launch::async, [&] { return streams::read_reports(cluster, topology_ids, patience); });
  const auto is_wanted = [&](const client::group_info& group) { return topology_ids.contains(group.id); };
  PESSOA_TRY(const auto survey, client::survey_group_members(cluster, is_wanted, patience));
  std::map<std::string, client::result<client::group_description>> after_loss;
  std::map<std::string, std::string> lost_ids;
  for (const auto& [id, reports] : reading.get()) {
    auto group = find_surveyed_group(survey, id);
    // A group that the user may not describe is not listed.
    if (group && group->group.id.empty() && survey.is_filtered) group = describe_known_group(cluster, id);
    // A user may give any topic such a name.
    if (reports && reports->is_empty && group && group->group.id.empty()) continue;
    if (out.emplace_back(judge_application(id, reports, group)).status.condition != streams::condition::lost)
      continue;
    after_loss.emplace(id, describe_known_group(cluster, id));
    lost_ids[id] = topology_ids.at(id);
  }
  if (lost_ids.empty()) return out;
  // The groups and the reports were read side by side, so a worker that has just started or stopped may seem to be lost.
  const auto again = streams::read_reports(cluster, lost_ids, patience);
  for (auto& each : out)
    if (const auto id = each.application; lost_ids.contains(id))
      each = judge_application(id, again.at(id), after_loss.at(id));
  return out;
}

std::string explain_condition(const streams::application_status& status) {
  using enum streams::condition;
  switch (status.condition) {
  case running:
    return "running";
  case restarting:
    return "restarting after an error";
  case stalled:
    return "stalled: a worker keeps trying after an error";
  case failed:
    return status.last_error && status.last_error->at_start ? "failed: its worker could not start"
                                                            : "failed: an error has ended its last worker";
  case lost:
    return "lost: a worker was killed or cut off, and none has taken over";
  case stopped:
    return "stopped on purpose";
  case inactive:
    return "inactive: it has no workers, and they have left no report here";
  case unknown:
    break;
  }
  return "unknown";
}

program::json application_status_as_json(const streams::application_status& status) {
  program::json out{{"condition", std::string{streams::name_of(status.condition)}},
                    {"since", status.since_ms ? program::json(*status.since_ms) : program::json(nullptr)},
                    {"statement", text_or_null(status.statement)},
                    {"lastError", nullptr},
                    {"counts", nullptr},
                    {"problem", text_or_null(status.problem)}};
  if (const auto& error = status.last_error)
    out["lastError"] = {{"message", error->message},
                        {"remedy", error->remedy},
                        {"time", error->time_ms},
                        {"endedWorker", error->ended_worker},
                        {"atStart", error->at_start},
                        {"past", error->is_past},
                        {"statement", text_or_null(error->statement)}};
  if (const auto& counts = status.counts)
    out["counts"] = {{"lateRecords", counts->late_records},
                     {"unmatchedRecords", counts->unmatched_records},
                     {"badRecords", counts->bad_records},
                     {"badRows", counts->bad_rows},
                     {"withdrawnResults", counts->withdrawn_results},
                     {"missingRows", counts->missing_rows},
                     {"missingResults", counts->missing_results},
                     {"missingRowCause", text_or_null(status.causes.row)},
                     {"missingResultCause", text_or_null(status.causes.result)}};
  return out;
}

} // namespace pessoa::reports

// The findings about consumer groups and queues.
#include "pessoa/dead_jobs.hpp"
#include "schema/base/joined.hpp"
#include "schema/records/missed_deletions.hpp"
#include "services/reports/group_progress.hpp"
#include "tools/status/examination.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace pessoa::status {

namespace {

bool lags_without_members(const reports::group_row& row) { return row.members == 0 && row.lag > 0; }

std::string lag_in(const reports::group_row& row, std::string_view thing) {
  return (row.is_lag_exact ? "" : "up to ") + counted_things(*row.lag, thing);
}

// Follows "has no members". Empty: the group has nothing to read, and has lost nothing.
std::string backlog_text(const reports::group_row& row) {
  std::string out;
  if (row.lag > 0) out = ", and is " + lag_in(row, "record") + " behind";
  // Transaction markers have offsets too.
  if (row.deleted_unread > 0)
    out += ", and has lost up to " + counted_things(row.deleted_unread, "unread record")
           + " to retention or deletion";
  return out;
}

// False if that cannot be found out.
bool has_lost_all_letters(const client::cluster& cluster, const std::string& queue) {
  const auto page = client::list_dead_jobs(cluster, queue, 0, 1);
  if (!page) return page.error().code == ec::unknown_topic;
  return page->jobs.empty() && page->dead > 0 && page->hidden_topics == 0;
}

void judge_queue(const examination& exam, const reports::group_row& row, part_findings& into) {
  const auto& id = row.group.id;
  const status_subject queue{status_part::queues, "queue", id, {"queue", "describe"}};
  const auto dead = row.counts ? row.counts->dead : 0;
  if (row.are_letters_gone)
    into.findings.push_back(exam.finding(
        status_severity::warning, queue,
        "cannot retry " + counted_things(dead, "dead job")
            + ", because the letters are gone from its dead-letter topic, or are in an earlier one",
        "set the earlier dead-letter topic again, or run the jobs again with 'pessoa queue seek'", dead));
  else if (dead > 0 && row.has_dead_letter_topic)
    into.findings.push_back(exam.finding(
        status_severity::failed, {status_part::queues, "queue", id, {"queue", "dead"}},
        "has " + counted_things(dead, "dead job"),
        "remove their cause and run 'pessoa queue retry', or give them up with 'pessoa queue discard'",
        dead));
  else if (dead > 0) // nothing can retry them, so the count never falls
    into.findings.push_back(
        exam.finding(status_severity::warning, queue,
                     "has dropped " + counted_things(dead, "dead job")
                         + ", because it has no dead-letter topic; an earlier one may have their letters",
                     "give it a dead-letter topic with 'pessoa queue alter'; 'pessoa queue seek' runs the "
                     "dropped jobs again",
                     dead));
  const auto dying = row.counts ? row.counts->dying : 0;
  const auto unlettered = "has " + counted_things(dying, "dead job") + " without a letter yet";
  if (!row.letter_refusal.empty()) {
    into.findings.push_back(exam.finding(
        dying > 0 ? status_severity::failed : status_severity::warning, queue,
        (dying > 0 ? unlettered : "cannot write dead letters") + ", because " + row.letter_refusal,
        row.letter_remedy, dying));
  } else if (dying > 0) {
    into.findings.push_back(
        exam.finding(status_severity::failed, queue, unlettered,
                     "see that its dead-letter topic exists, has a leader and takes writes", dying));
  }
  if (const auto expired = row.counts ? row.counts->expired : 0; expired > 0)
    into.findings.push_back(
        exam.finding(status_severity::warning, queue,
                     "has lost up to " + counted_things(expired, "unfinished job")
                         + " to retention, compaction or deletion",
                     "submit those jobs again; add workers, or give its topics a longer retention", expired));
  if (row.limit) {
    into.findings.push_back(exam.finding(status_severity::warning, queue, row.limit->problem,
                                         row.limit->remedy, row.limit->waiting));
  }
  if (row.members == 0)
    into.findings.push_back(
        exam.finding(status_severity::warning, queue,
                     row.lag > 0 ? "has no workers, and " + lag_in(row, "waiting job") : "has no workers",
                     "start a worker, or delete the queue if it is no longer needed", row.lag.value_or(0)));
}

// "orders-3", or "orders-3 and 2 more partitions"
std::string first_partition_and_others(const std::vector<client::topic_partition>& all) {
  const auto others = std::ssize(all) - 1;
  return to_string(all.front()) + (others > 0 ? " and " + counted_things(others, "more partition") : "");
}

// A topic that cannot be described has left its group's lag unknown, which is a finding already.
void find_missed_deletions(const client::cluster& cluster, std::vector<reports::group_row>& rows) {
  std::set<std::string> distinct;
  for (const auto& row : rows)
    if (row.lag > 0 && !row.offsets.empty()) distinct.insert(row.topics.begin(), row.topics.end());
  const std::vector<std::string> names{distinct.begin(), distinct.end()};
  std::vector<std::vector<client::partition_description>> logs(names.size());
  for_each_in_parallel(names.size(), [&](size_t index) {
    const auto topic = cluster.topic(names[index]);
    if (!topic || !topic->config.contains("cleanup.policy") || topic->config.at("cleanup.policy") == "delete")
      return;
    if (auto described = client::admin{cluster}.describe_topic(names[index]))
      logs[index] = std::move(described->partitions);
  });
  for (auto& row : rows)
    for (const auto& each : row.offsets) {
      const auto name = std::ranges::lower_bound(names, each.at.topic);
      if (name == names.end() || *name != each.at.topic || proves_only_ownership(row.group.id, *name))
        continue;
      const auto& partitions = logs[static_cast<size_t>(name - names.begin())];
      if (each.at.partition >= std::ssize(partitions)) continue;
      const auto& log = partitions[static_cast<size_t>(each.at.partition)];
      if (may_have_missed_deletions(each.committed, each.metadata, log.log_start, log.tombstones_end))
        row.missed_deletions.push_back(each.at);
    }
}

void judge_reading(const examination& exam, const reports::group_row& row, const status_subject& group,
                   part_findings& into) {
  const auto warn = [&](const std::string& predicate, const std::vector<client::topic_partition>& where,
                        std::string_view remedy) {
    into.findings.push_back(
        exam.finding(status_severity::warning, group, predicate, remedy, std::ssize(where)));
  };
  if (!row.unassigned.empty())
    warn("subscribes to " + first_partition_and_others(row.unassigned) + ", which none of its members reads",
         row.unassigned, "restart one of its members, so that the group assigns its partitions again");
  if (!row.missed_deletions.empty())
    warn("may have missed deletions in " + first_partition_and_others(row.missed_deletions)
             + ": compaction has removed tombstones that it had not read",
         row.missed_deletions,
         "if it keeps a copy of the topic, clear that copy and read the topic from its start. Without a "
         "delete.retention.ms of its own, a topic keeps tombstones until its groups have read them");
}

status_finding about_all_groups(status_finding finding) {
  finding.unseen = {status_part::queues};
  return finding;
}

} // namespace

client::result<reports::group_list> list_groups_and_queues(const examination& exam) {
  // A small lag may consist of transaction markers alone. Reading a large one would only make its number exact.
  static constexpr int64_t counted_lag_max = 1000;
  const auto patience = exam.patience();
  auto list =
      reports::gather_groups(exam.cluster, {.patience = patience,
                                            .counting_time = patience / 2,
                                            .is_worth_counting = [](const reports::group_row& row) {
                                              return lags_without_members(row) && row.lag <= counted_lag_max;
                                            }});
  if (!list) return list;
  find_missed_deletions(exam.cluster, list->rows);
  std::vector<reports::group_row*> with_letters;
  for (auto& row : list->rows)
    if (row.has_dead_letter_topic && row.counts && row.counts->dead > 0) with_letters.push_back(&row);
  for_each_in_parallel(with_letters.size(), [&](size_t index) {
    auto& row = *with_letters[index];
    row.are_letters_gone = has_lost_all_letters(exam.cluster, row.group.id);
  });
  return list;
}

part_findings judge_groups_and_queues(const examination& exam,
                                      const client::result<reports::group_list>& list,
                                      const part_findings& others) {
  const command_words list_groups{"group", "list"};
  if (!list)
    return {{about_all_groups(
        exam.unexamined(status_part::groups, "groups and queues", list.error(), list_groups))}};
  std::set<std::pair<status_part, std::string>> reported;
  for (const auto& finding : others.findings)
    if (finding.name && !finding.is_about_past) reported.emplace(finding.part, *finding.name);
  part_findings out;
  unexamined_subjects groups, queues;
  const client::error hidden_topics{ec::topic_denied, "the lag leaves out topics that you may not describe"};
  for (const auto& row : list->rows) {
    const auto& id = row.group.id;
    const bool is_queue = row.group.protocol_type == "share";
    const auto subject = is_queue ? status_subject{status_part::queues, "queue", id, {"queue", "describe"}}
                                  : status_subject{status_part::groups, "group", id, {"group", "describe"}};
    // With not_found, a queue has no position yet.
    if (row.problem && row.problem->code != ec::not_found)
      (is_queue ? queues : groups).add(subject, *row.problem);
    else if (row.hidden_topics > 0)
      (is_queue ? queues : groups).add(subject, hidden_topics);
    if (is_queue) judge_queue(exam, row, out);
    // Connectors and queries notice missed deletions by themselves, and get their partitions in bundles.
    if (!is_queue && !others.group_owners.contains(id)) judge_reading(exam, row, subject, out);
    if (is_queue || row.members != 0) continue;
    const auto behind = backlog_text(row);
    if (behind.empty()) continue;
    const auto size = row.lag.value_or(0) + row.deleted_unread;
    const auto owner = others.group_owners.find(id);
    if (owner == others.group_owners.end())
      out.findings.push_back(exam.finding(status_severity::warning, subject, "has no members" + behind,
                                          "start a consumer, or delete the group if it is no longer needed",
                                          size));
    else if (!reported.contains({owner->second.part, owner->second.name}))
      out.findings.push_back(exam.finding(status_severity::warning, owner->second, "has no workers" + behind,
                                          "start it again, or remove it if it is no longer needed", size));
  }
  groups.report(exam, list_groups, out);
  queues.report(exam, {"queue", "list"}, out);
  if (!list->unlisted.empty())
    out.findings.push_back(about_all_groups(
        exam.unexamined(status_part::groups, "some groups and queues", list->unlisted.front(), list_groups)));
  if (list->is_filtered)
    out.findings.push_back(about_all_groups(
        exam.hidden(status_part::groups,
                    "you may not describe the cluster, so groups and queues of others may be missing")));
  return out;
}

} // namespace pessoa::status

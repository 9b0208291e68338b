#include "tools/status/status_report.hpp"

#include "client/access_control.hpp"
#include "tools/status/connection_race.hpp"
#include "tools/status/examination.hpp"
#include "tools/status/next_command.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <set>
#include <tuple>
#include <utility>

namespace pessoa::status {

namespace {

using topic_list = client::result<std::vector<client::topic_info>>;

// The calls of a closed connection end after their present backoff.
client::settings with_short_backoff(client::settings settings) {
  settings.set_all({{"retry.backoff.ms", "20"}, {"retry.backoff.max.ms", "50"}}).value();
  return settings;
}

status_report unreachable_report(const client::error& why, const status_options& options) {
  status_finding finding{status_severity::failed, status_part::cluster,
                         as_one_line("the cluster cannot be reached: " + why.message),
                         pessoa_command({"cluster", "health"}, options.connection_flags)};
  finding.remedy = "start its nodes if they are down; otherwise check the address and the network";
  finding.unseen.assign(status_parts.begin() + 1, status_parts.end());
  return {{}, {}, {std::move(finding)}};
}

// Mirrors, connectors and queries are found by their topics.
status_finding about_all_topics(status_finding finding) {
  finding.unseen = {status_part::connectors, status_part::queries};
  return finding;
}

// A list leaves hidden topics out without a word, but a question for one is refused, even if it does not exist.
part_findings find_hidden_topics(const examination& exam) {
  const std::string unused_name = "pessoa-status-probe";
  std::set<std::string> distinct{unused_name};
  if (const auto access = client::access_control{exam.cluster}.list())
    for (const auto& rule : access->rules)
      if (rule.kind == resource_kind::topic && rule.name != "*")
        distinct.insert(rule.prefixed ? rule.name + "-" : rule.name);
  const std::vector<std::string> names{distinct.begin(), distinct.end()};
  std::atomic<bool> is_denied = false, is_unanswered = false;
  for_each_in_parallel(names.size(), [&](size_t index) {
    if (is_denied) return;
    const auto topic = exam.cluster.topic(names[index]);
    if (!topic && is_denial(topic.error())) is_denied = true;
    if (!topic && is_silence(topic.error())) is_unanswered = true;
  });
  if (is_denied)
    return {{about_all_topics(
        exam.hidden(status_part::mirrors,
                    "you may not describe all topics, so mirrors, connectors and queries may be missing"))}};
  if (!is_unanswered) return {};
  return {{about_all_topics(exam.unexamined(status_part::mirrors, "your rights on topics",
                                            {ec::shutting_down, ""}, {"topic", "list"}))}};
}

// Health repeats most of the bucket's problems.
void drop_repeated_reasons(std::vector<status_finding>& of_cluster,
                           const std::vector<status_finding>& of_bucket) {
  std::set<std::string> problems;
  for (const auto& problem : of_bucket)
    problems.insert(problem.message);
  std::erase_if(of_cluster,
                [&problems](const status_finding& reason) { return problems.contains(reason.message); });
}

std::vector<status_finding> examine_all(const examination& exam, const status_options& options) {
  const auto start = [](auto task) { return std::async(std::launch::async, std::move(task)); };
  const auto topics =
      start([&] { return options.topics ? topic_list{*options.topics} : exam.cluster.topics(); }).share();
  const auto with_topics = [&](auto examine) {
    return start(
        [&exam, topics, examine] { return topics.get() ? examine(exam, *topics.get()) : part_findings{}; });
  };
  auto health = start([&] { return examine_cluster(exam); });
  auto bucket = start([&] { return examine_bucket(exam); });
  auto groups = start([&] { return list_groups_and_queues(exam); });
  std::array others{start([&] { return find_hidden_topics(exam); }), with_topics(examine_mirrors),
                    with_topics(examine_connectors), with_topics(examine_queries)};
  health.wait_until(exam.deadline);
  bucket.wait_until(exam.deadline);
  groups.wait_until(exam.deadline);
  for (const auto& part : others)
    part.wait_until(exam.deadline);
  client::cluster{exam.cluster}.close();

  auto all = health.get();
  auto of_bucket = bucket.get();
  drop_repeated_reasons(all.findings, of_bucket.findings);
  all.add(std::move(of_bucket));
  if (topics.get()) {
    for (auto& part : others)
      all.add(part.get());
  } else {
    all.findings.push_back(about_all_topics(exam.unexamined(
        status_part::mirrors, "mirrors, connectors and queries", topics.get().error(), {"topic", "list"})));
  }
  all.add(judge_groups_and_queues(exam, groups.get(), all));
  return std::move(all.findings);
}

} // namespace

std::string_view severity_name(status_severity severity) {
  constexpr std::array<std::string_view, status_severities.size()> names{"failed", "unknown", "hidden",
                                                                         "warning"};
  return names.at(static_cast<size_t>(severity));
}

std::string_view part_name(status_part part) {
  constexpr std::array<std::string_view, status_parts.size()> names{
      "cluster", "bucket", "mirrors", "connectors", "queries", "queues", "groups"};
  return names.at(static_cast<size_t>(part));
}

std::optional<status_severity> status_report::worst() const {
  return findings.empty() ? std::nullopt : std::optional{findings.front().severity};
}

std::optional<status_severity> status_report::worst_in(status_part part) const {
  std::optional<status_severity> out;
  for (const auto& finding : findings) {
    const bool is_unseen = std::count(finding.unseen.begin(), finding.unseen.end(), part) > 0;
    if (finding.part != part && !is_unseen) continue;
    const auto severity = is_unseen ? std::max(finding.severity, status_severity::unknown) : finding.severity;
    out = std::min(out.value_or(severity), severity);
  }
  return out;
}

client::result<status_report> gather_status(const client::settings& settings, const status_options& options) {
  const auto deadline = std::chrono::steady_clock::now() + options.timeout;
  connection_race race{with_short_backoff(settings), deadline};
  const auto cluster = race.run();
  if (!cluster && is_silence(cluster.error())) return unreachable_report(cluster.error(), options);
  if (!cluster) return cluster.error();
  status_report report{cluster->id(), cluster->address(), {}};
  report.findings = examine_all({*cluster, deadline, options.timeout, options.connection_flags}, options);
  std::stable_sort(report.findings.begin(), report.findings.end(), [](const auto& a, const auto& b) {
    return std::tie(a.severity, a.part, b.size) < std::tie(b.severity, b.part, a.size);
  });
  return report;
}

} // namespace pessoa::status

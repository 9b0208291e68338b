#include "services/reports/queue_report.hpp"

#include "schema/base/result.hpp"
#include "services/reports/record_counts.hpp"

namespace pessoa::reports {

namespace {

program::json offset_or_null(int64_t offset) {
  return offset < 0 ? program::json(nullptr) : program::json(offset);
}

program::json queue_numbers_as_json(const queue_lag& lag, const client::queue_counts& counts,
                                    std::optional<int64_t> next_due_ms) {
  return {{"lag", lag.records ? program::json(*lag.records) : program::json(nullptr)},
          {"lagExact", lag.is_exact},
          {"ready", counts.ready},
          {"delayed", counts.delayed},
          {"held", counts.held},
          {"dying", counts.dying},
          {"dead", counts.dead},
          {"expired", counts.expired},
          {"scheduled", counts.scheduled},
          {"nextDueMs", offset_or_null(next_due_ms.value_or(-1))}};
}

} // namespace

queue_lag queue_report::lag() const {
  int64_t records = 0;
  bool is_exact = true;
  for (const auto& [at, each] : lags) {
    if (!each.records) return {};
    records += *each.records;
    is_exact = is_exact && each.is_exact;
  }
  return {records, is_exact};
}

std::map<std::string, std::string> isolation_levels(const client::cluster& cluster,
                                                    const client::queue_description& queue) {
  const auto chosen = queue.config.find("share.isolation.level");
  std::map<std::string, std::string> out;
  for (const auto& name : queue.topics()) {
    auto& level = out[name] = chosen != queue.config.end() ? chosen->second : "";
    if (level != "read_uncommitted") continue;
    if (const auto topic = cluster.topic(name); topic && topic->committed_only) level = "read_committed";
  }
  return out;
}

client::result<queue_report> measure_queue(const client::cluster& cluster, std::string_view name) {
  queue_report out;
  PESSOA_TRY(out.queue, client::queue_admin{cluster}.describe(name));
  const auto levels = isolation_levels(cluster, out.queue);
  std::map<std::string, client::partition_ranges> unread; // by level
  for (const auto& each : out.queue.partitions)
    if (each.lag())
      unread[levels.at(each.at.topic)][each.at] = {each.next, std::max(each.next, each.high_watermark)};
  record_counts counts;
  for (const auto& [level, ranges] : unread) {
    std::map<std::string, std::string> reading;
    if (!level.empty()) reading["isolation.level"] = level;
    counts.merge(count_records(cluster, ranges, reading));
  }
  for (const auto& each : out.queue.partitions) {
    auto& lag = out.lags[each.at];
    if (const auto count = counts.find(each.at); count != counts.end())
      lag = {each.counts.unfinished() + each.overdue
                 + std::max<int64_t>(count->second.records - each.scheduled_unread, 0),
             count->second.is_exact};
  }
  return out;
}

std::vector<client::queue_description> describe_reachable_queues(const client::cluster& cluster) {
  auto impatient = cluster.settings();
  if (!impatient.set("default.api.timeout.ms", "3000")) return {};
  const auto connected = client::cluster::connect(impatient);
  if (!connected) return {};
  const client::queue_admin admin{*connected};
  const auto names = admin.list();
  if (!names) return {};
  std::vector<client::queue_description> out;
  for (const auto& name : *names) {
    auto queue = admin.describe(name);
    if (queue) out.push_back(std::move(*queue));
    if (!queue && queue.error().code == ec::timed_out) break;
  }
  return out;
}

program::json queue_as_json(const queue_report& report) {
  const auto& queue = report.queue;
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? program::json(nullptr) : program::json(text);
  };
  program::json partitions = program::json::array();
  for (const auto& each : queue.partitions) {
    program::json row{{"topic", each.at.topic},
                      {"partition", each.at.partition},
                      {"start", offset_or_null(each.start)},
                      {"next", offset_or_null(each.next)},
                      {"logStart", offset_or_null(each.log_start)},
                      {"logEnd", offset_or_null(each.high_watermark)}};
    row.update(queue_numbers_as_json(report.lags.at(each.at), each.counts, each.next_due_ms));
    partitions.push_back(std::move(row));
  }
  program::json out{{"name", queue.name},
                    {"topics", queue.topics()},
                    {"hiddenTopics", queue.hidden_topics},
                    {"workers", queue.workers}};
  out.update(queue_numbers_as_json(report.lag(), queue.counts(), queue.next_due_ms()));
  out["config"] = queue.config;
  out["chosenConfig"] = queue.chosen_config;
  out["lettersChosenBy"] = text_or_null(queue.letters_chosen_by);
  out["letterRefusal"] = text_or_null(queue.letter_refusal);
  out["letterRemedy"] = text_or_null(queue.letter_remedy);
  out["partitions"] = std::move(partitions);
  return out;
}

program::json discard_as_json(const client::retry_report& report) {
  return {{"letterTopic", report.letter_topic},
          {"discarded", report.discarded},
          {"foreign", report.foreign},
          {"left", report.left}};
}

program::json retry_as_json(const client::retry_report& report) {
  program::json expired = program::json::array();
  for (const auto& each : report.expired)
    expired.push_back({{"letter", each.letter},
                       {"topic", each.at.topic},
                       {"partition", each.at.partition},
                       {"offset", each.offset}});
  program::json out{{"letterTopic", report.letter_topic},
                    {"retried", report.retried},
                    {"expired", std::move(expired)},
                    {"foreign", report.foreign},
                    {"left", report.left}};
  if (report.deleted > 0) out["deleted"] = report.deleted;
  return out;
}

} // namespace pessoa::reports

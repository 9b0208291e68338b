#include "services/reports/group_list.hpp"

#include "client/group_survey.hpp"
#include "schema/base/joined.hpp"
#include "schema/mirror_report.hpp"
#include "schema/topic_config.hpp"
#include "services/reports/group_progress.hpp"
#include "services/reports/queue_report.hpp"
#include "services/reports/record_counts.hpp"
#include "services/reports/state_json.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

namespace pessoa::reports {

namespace {

// The unread ranges of many groups, which share their counting: each offset is read at most once.
class shared_backlogs {
public:
  void add(const client::topic_partition& at, client::offset_range unread, size_t row) {
    if (unread.start >= unread.end) return;
    auto& log = logs_[at];
    log.counted_from = std::max(log.counted_from, unread.end);
    log.rows[unread.start].push_back(row);
  }

  // Each round counts back to the next position in each partition, so the smallest lags become exact first.
  void add_to_lags(const client::cluster& cluster, const std::map<std::string, std::string>& reading,
                   std::chrono::steady_clock::time_point deadline, std::vector<group_row>& rows) {
    constexpr int rounds_max = 8;
    for (int round = 0; round < rounds_max && std::chrono::steady_clock::now() < deadline; ++round) {
      client::partition_ranges ranges;
      for (const auto& [at, log] : logs_)
        if (!log.rows.empty() && log.count.is_exact) ranges[at] = {log.rows.begin()->first, log.counted_from};
      if (ranges.empty()) break;
      for (const auto& [at, count] : count_records(cluster, ranges, reading))
        logs_.at(at).advance(count, rows);
    }
    for (auto& [at, log] : logs_)
      while (!log.rows.empty())
        log.advance({log.counted_from - log.rows.begin()->first, false}, rows);
  }

private:
  struct log_backlog {
    std::map<int64_t, std::vector<size_t>, std::greater<>>
        rows; // by their position; those that are not counted yet
    int64_t counted_from = 0;
    record_count count; // from there to the end

    // `step` has the records between the highest position and `counted_from`.
    void advance(const record_count& step, std::vector<group_row>& all) {
      const auto reached = rows.extract(rows.begin());
      counted_from = reached.key();
      count = {count.records + step.records, count.is_exact && step.is_exact};
      for (const auto index : reached.mapped()) {
        auto& row = all[index];
        if (!row.lag) continue;
        *row.lag += count.records;
        row.is_lag_exact = row.is_lag_exact && count.is_exact;
      }
    }
  };

  std::map<client::topic_partition, log_backlog> logs_;
};

class group_rows {
public:
  group_rows(const client::cluster& cluster, const client::group_survey& survey)
      : cluster_(cluster), survey_(survey) {
    for (const auto& each : survey.groups) {
      auto& row = rows_.emplace_back(group_row{each.group});
      row.problem = each.failure;
      if (each.failure) continue;
      row.members = static_cast<int64_t>(each.members);
      row.offsets = each.offsets;
      row.unassigned = each.unassigned;
      if (each.queue) row.limit = find_reached_limit(*each.queue);
      row.lag = 0;
      row.is_lag_exact = true;
      if (each.queue)
        add_queue(*each.queue, row);
      else
        add_offsets(each.offsets, row);
    }
  }

  std::vector<group_row> count(std::chrono::milliseconds time) && {
    const auto deadline = std::chrono::steady_clock::now() + time;
    for (auto& [level, backlogs] : backlogs_) {
      std::map<std::string, std::string> reading;
      if (!level.empty()) reading["isolation.level"] = level;
      backlogs.add_to_lags(cluster_, reading, deadline, rows_);
    }
    // Scheduled jobs may lie behind an open transaction, where no records were counted.
    for (auto& row : rows_)
      if (row.lag) row.lag = std::max<int64_t>(*row.lag, 0);
    return std::move(rows_);
  }

private:
  static void lose_lag(group_row& row, const std::string& topic, client::error why) {
    if (row.problem) return;
    why.message = "topic " + topic + ": " + why.message;
    row.problem = std::move(why);
    row.lag.reset();
    row.is_lag_exact = false;
  }

  // Null: the row has noted why the topic is not counted.
  const client::surveyed_logs* find_logs(const std::string& topic, group_row& row) const {
    const auto found = survey_.logs.find(topic);
    // A queue may have got the topic during the survey.
    if (found == survey_.logs.end()) return nullptr;
    const auto& logs = found->second;
    if (!logs && logs.error().code == ec::unknown_topic) return nullptr;
    if (!logs && logs.error().code == ec::topic_denied) {
      ++row.hidden_topics;
      return nullptr;
    }
    row.topics.push_back(topic);
    if (!logs) {
      lose_lag(row, topic, logs.error());
      return nullptr;
    }
    const auto silent = std::find_if(logs->begin(), logs->end(), [](const auto& log) { return !log.ok(); });
    if (silent == logs->end()) return &*logs;
    lose_lag(row, topic, silent->error());
    return nullptr;
  }

  void add_offsets(const std::vector<client::group_offset>& offsets, group_row& row) {
    std::map<std::string, std::map<int32_t, int64_t>> committed;
    for (const auto& each : offsets)
      committed[each.at.topic][each.at.partition] = each.committed;
    for (const auto& [topic, positions] : committed) {
      const auto* logs = find_logs(topic, row);
      if (logs == nullptr || proves_only_ownership(row.group.id, topic)) continue;
      for (int32_t index = 0; index < std::ssize(*logs); ++index) {
        const auto& log = *(*logs)[static_cast<size_t>(index)];
        const auto stored = positions.find(index);
        const auto position = stored != positions.end() && stored->second >= 0 ? stored->second : log.start;
        row.deleted_unread += std::max<int64_t>(0, log.start - position);
        backlogs_[""].add({topic, index}, {std::max(position, log.start), log.end}, rows_.size() - 1);
      }
    }
  }

  void add_queue(const client::queue_description& queue, group_row& row) {
    row.counts = queue.counts();
    row.hidden_topics = queue.hidden_topics;
    row.letter_refusal = queue.letter_refusal;
    row.letter_remedy = queue.letter_remedy;
    row.lag = row.counts->unfinished();
    const auto letters = queue.config.find("errors.deadletterqueue.topic.name");
    row.has_dead_letter_topic = letters != queue.config.end() && !letters->second.empty();
    for (const auto& topic : queue.topics())
      find_logs(topic, row);
    const auto levels = isolation_levels(cluster_, queue);
    for (const auto& each : queue.partitions)
      if (each.lag()) {
        if (row.lag) *row.lag += each.overdue - each.scheduled_unread;
        backlogs_[levels.at(each.at.topic)].add(each.at, {each.next, each.high_watermark}, rows_.size() - 1);
      } else if (each.high_watermark < 0) {
        lose_lag(row, each.at.topic, {ec::leader_not_available, "a leader does not answer"});
      } else if (each.next >= 0) {
        lose_lag(row, each.at.topic, {ec::overloaded, "its index does not answer"});
      } else {
        lose_lag(row, each.at.topic, {ec::not_found, "no worker has begun there"});
      }
  }

  const client::cluster& cluster_;
  const client::group_survey& survey_;
  std::vector<group_row> rows_;
  std::map<std::string, shared_backlogs>
      backlogs_; // by isolation level; empty: that of the cluster's settings
};

std::vector<group_row> count_rows(const client::cluster& cluster, client::group_survey survey,
                                  const group_list_options& options) {
  if (!options.is_worth_counting) return group_rows{cluster, survey}.count(options.counting_time);
  auto rows = group_rows{cluster, survey}.count({});
  std::vector<size_t> chosen;
  auto all = std::exchange(survey.groups, {});
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!options.is_worth_counting(rows[i])) continue;
    chosen.push_back(i);
    survey.groups.push_back(std::move(all[i]));
  }
  auto counted = group_rows{cluster, survey}.count(options.counting_time);
  for (size_t i = 0; i < chosen.size(); ++i)
    rows[chosen[i]] = std::move(counted[i]);
  return rows;
}

// "group 'a'", or "group 'a' and 2 more"
std::string first_and_others(const std::vector<const group_row*>& rows, const std::string& noun) {
  return joined(noun, " ", pessoa::quoted(rows.front()->group.id),
                rows.size() > 1 ? joined(" and ", rows.size() - 1, " more") : "");
}

program::json number_or_null(const std::optional<int64_t>& number) {
  return number ? program::json(*number) : program::json(nullptr);
}

program::json row_lag_as_json(const group_row& row) {
  return {{"lag", number_or_null(row.lag)},
          {"lagExact", row.is_lag_exact},
          {"topics", row.topics},
          {"hiddenTopics", row.hidden_topics},
          {"problem", row.problem ? program::json(row.problem->message) : program::json(nullptr)}};
}

} // namespace

client::result<group_list> gather_groups(const client::cluster& cluster, const group_list_options& options) {
  const auto is_wanted = [only_queues = options.only_queues](const client::group_info& group) {
    return only_queues ? group.protocol_type == "share" : !is_mirror_group(group.id);
  };
  PESSOA_TRY(auto survey, client::survey_groups(cluster, is_wanted, options.patience));
  group_list out{{}, survey.unlisted, survey.is_filtered};
  out.rows = count_rows(cluster, std::move(survey), options);
  return out;
}

std::vector<std::string> describe_gaps(const group_list& list, const std::string& noun) {
  constexpr size_t causes_max = 10;
  std::vector<const group_row*> denied, partly_hidden, overtaken;
  std::map<std::string, std::vector<const group_row*>> by_cause;
  for (const auto& row : list.rows) {
    if (row.hidden_topics > 0) partly_hidden.push_back(&row);
    if (row.deleted_unread > 0) overtaken.push_back(&row);
    if (row.problem)
      (row.problem->code == ec::group_denied ? denied : by_cause[row.problem->message]).push_back(&row);
  }
  std::vector<std::string> out;
  for (const auto& [cause, rows] : by_cause) {
    if (out.size() == causes_max) {
      out.push_back(joined("--output json has the other ", by_cause.size() - causes_max, " causes"));
      break;
    }
    out.push_back("the lag of " + first_and_others(rows, noun) + " is unknown: " + cause);
  }
  if (!denied.empty()) out.push_back("you may not describe " + first_and_others(denied, noun));
  if (!partly_hidden.empty())
    out.push_back("the numbers of " + first_and_others(partly_hidden, noun)
                  + " leave out topics that you may not describe");
  if (!overtaken.empty())
    out.push_back(
        "the lag of " + first_and_others(overtaken, noun)
        + " leaves out records that were deleted before they were read; 'pessoa group describe' shows where");
  if (list.is_filtered) out.push_back("the list has only the " + noun + "s that you may describe");
  return out;
}

program::json group_row_as_json(const group_row& row) {
  auto out = group_summary_as_json(row.group);
  out["members"] = number_or_null(row.members);
  out["deletedUnread"] = row.lag ? program::json(row.deleted_unread) : program::json(nullptr);
  out.update(row_lag_as_json(row));
  return out;
}

program::json queue_row_as_json(const group_row& row) {
  using counts = client::queue_counts;
  program::json out{{"name", row.group.id}, {"workers", number_or_null(row.members)}};
  out.update(row_lag_as_json(row));
  for (const auto& [name, field] : {std::pair{"ready", &counts::ready},
                                    {"delayed", &counts::delayed},
                                    {"held", &counts::held},
                                    {"dying", &counts::dying},
                                    {"dead", &counts::dead},
                                    {"expired", &counts::expired}})
    out[name] = row.counts ? program::json((*row.counts).*field) : program::json(nullptr);
  return out;
}

} // namespace pessoa::reports

#include "node/metrics/queue_metrics.hpp"
#include "protocol/queue/queue_config.hpp"

#include <kj/vector.h>

#include <algorithm>

namespace pessoa::node {

std::optional<count_jobs> queue_metrics::topic_state::add(const api::queue_partition_report& partition,
                                                          const share_settings& settings,
                                                          const lag_reader::extents& logs) {
  const auto& progress = partition.progress;
  const auto open = progress.count_by_state();
  ready += open.ready;
  delayed += open.delayed;
  held += open.held;
  dying += open.dying;
  dead += progress.dead;
  expired += progress.expired;

  const auto log = logs.find(partition.key);
  has_extents = has_extents && log != logs.end();
  const auto next = has_extents ? partition.next(settings, log->second) : no_offset;
  has_positions = has_positions && next != no_offset;
  if (next == no_offset) return std::nullopt;
  const auto start = log->second.log_start, end = log->second.high_watermark;
  // The dispatcher counts these only when a worker fetches, and there may be none.
  if (progress.end != no_offset && progress.end < start) expired += start - progress.end;
  if (next < end) unread.emplace(lag_reader::place{partition.key, next}, end);
  const auto kept = std::ranges::find_if(
      progress.open, [&log](const open_run& run) { return run.first + run.count > log->second.log_start; });
  const auto oldest = kept == progress.open.end() ? next : std::max(kept->first, start);
  if (oldest < end) pending.emplace(lag_reader::place{partition.key, oldest}, end);
  const auto timing = progress.timing.value_or(due_progress{.floor = next});
  const auto config = protocol::queue_config::parse(settings);
  return count_jobs{timing.cursor, timing.floor, next, config && config->read_committed, oldest};
}

void queue_metrics::topic_state::add_jobs(const lag_reader::place& first_pending,
                                          const result<job_counts_by_time>& counts) {
  has_positions = has_positions && counts.ok();
  if (!counts) return;
  overdue += counts->overdue;
  scheduled_unread += counts->unread;
  if (counts->first_overdue != no_timestamp) first_overdue = std::min(first_overdue, counts->first_overdue);
  const auto range = pending.extract(first_pending);
  if (!range || counts->first_pending.at >= range.mapped()) return;
  const lag_reader::place first{first_pending.first, counts->first_pending.at};
  pending.emplace(first, range.mapped());
  if (counts->first_pending.due != no_timestamp) due_times.emplace(first, counts->first_pending.due);
}

kj::Promise<void> queue_metrics::look() {
  return reader_.with_groups([this](const auto& groups) { return look_at(groups); },
                             [this] { shown_.clear(); });
}

kj::Promise<void> queue_metrics::look_at(const protocol::groups_listed& groups) {
  auto reports = std::make_shared<std::map<std::string, api::queue_report>>();
  kj::Vector<kj::Promise<void>> asked;
  for (const auto& group : groups.groups) {
    if (group.type != protocol::group_type::share) continue;
    asked.add(api::describe_queue(reader_.node(), group.id)
                  .then([reports, name = group.id](result<api::queue_report> report) {
                    if (report)
                      reports->emplace(name, std::move(*report)); // else its coordinator has just moved
                  }));
  }
  return kj::joinPromises(asked.releaseAsArray()).then([this, reports] {
    return measure(std::move(*reports));
  });
}

kj::Promise<void> queue_metrics::measure(std::map<std::string, api::queue_report> reports) {
  std::set<topic_id> topics;
  for (const auto& [name, report] : reports)
    for (const auto& partition : report.partitions)
      topics.insert(partition.key.topic);
  return reader_.find_extents(topics).then(
      [this, reports = std::move(reports)](const lag_reader::extents& logs) {
        auto now = std::make_shared<queue_states>();
        const auto routes = reader_.node().routes();
        kj::Vector<kj::Promise<void>> asked;
        for (const auto& [name, report] : reports) {
          auto& queue = (*now)[name] = {report.workers};
          for (const auto& partition : report.partitions) {
            auto& state = queue.topics[partition.topic];
            const auto question = state.add(partition, report.settings, logs);
            const auto* topic = routes->find(partition.key.topic);
            if (!question || topic == nullptr || !topic->config.index_due) continue;
            asked.add(
                reader_.node()
                    .count_waiting_jobs(partition.key, *question)
                    .then([now, &state, first = lag_reader::place{partition.key, question->pending_from}](
                              const result<job_counts_by_time>& counts) { state.add_jobs(first, counts); }));
          }
        }
        return kj::joinPromises(asked.releaseAsArray()).then([this, now] { return find_times(now); });
      });
}

kj::Promise<void> queue_metrics::find_times(std::shared_ptr<queue_states> now) {
  lag_reader::ranges wanted;
  for (const auto& [name, queue] : *now)
    for (const auto& [topic, state] : queue.topics) {
      wanted.insert(state.unread.begin(), state.unread.end());
      wanted.insert(state.pending.begin(), state.pending.end());
    }
  return reader_.find_times(std::move(wanted)).then([this, now = std::move(now)] { show(*now); });
}

// A job's age counts from its due time, if that is later than its record's.
std::optional<timestamp> queue_metrics::oldest_time(const topic_state& now) const {
  auto untimed = now.pending;
  auto oldest = now.first_overdue;
  for (const auto& [place, due] : now.due_times) {
    const auto written = reader_.oldest_time({{place, untimed.extract(place).mapped()}});
    oldest = std::min(oldest, std::max(due, written.value_or(due)));
  }
  const auto others = reader_.oldest_time(untimed);
  return others ? std::optional{std::min(oldest, *others)} : std::nullopt;
}

void queue_metrics::show(const queue_states& now) {
  std::erase_if(shown_, [&](const auto& each) { return !now.contains(each.first); });
  for (const auto& [name, queue] : now) {
    auto& series = shown_[name];
    series.workers.set(registry_, "pessoa_queue_workers", "Workers of a queue.", {{"queue", name}},
                       queue.workers);
    std::erase_if(series.topics,
                  [&topics = queue.topics](const auto& each) { return !topics.contains(each.first); });
    for (const auto& [topic, state] : queue.topics) {
      const metric_labels labels{{"queue", name}, {"topic", topic}};
      show_lag(series.topics[topic], labels, state);
      show_counts(series.topics[topic], labels, state);
    }
  }
}

void queue_metrics::show_lag(topic_series& series, const metric_labels& labels, const topic_state& now) {
  std::optional<double> records;
  if (now.has_positions)
    records =
        static_cast<double>(now.ready + now.delayed + now.held + now.dying + now.overdue
                            + std::max<int64_t>(reader_.count_records(now.unread) - now.scheduled_unread, 0));
  series.records.set(
      registry_, "pessoa_queue_lag_records",
      "Records of a topic that a queue has not finished: at most; unread ones are counted by offsets.",
      labels, records);
  series.oldest = now.has_positions ? oldest_time(now).value_or(series.oldest) : no_timestamp;
  series.seconds.set(registry_, "pessoa_queue_lag_seconds",
                     "Age of the oldest record of a topic that a queue has not finished or not read.", labels,
                     reader_.seconds_since(series.oldest));
}

void queue_metrics::show_counts(topic_series& series, const metric_labels& labels, const topic_state& now) {
  const auto show_state = [&](computed_gauge& gauge, const char* state, int64_t count) {
    auto with_state = labels;
    with_state.push_back({"state", state});
    gauge.set(registry_, "pessoa_queue_unfinished_records",
              "Records that a queue has read and not finished: ready, delayed, held or dying.", with_state,
              static_cast<double>(count));
  };
  show_state(series.ready, "ready", now.ready);
  show_state(series.delayed, "delayed", now.delayed);
  show_state(series.held, "held", now.held);
  show_state(series.dying, "dying", now.dying);
  series.dead.set(registry_, "pessoa_queue_dead_records",
                  "Records that died in a queue, and were not put back.", labels,
                  static_cast<double>(now.dead));
  std::optional<double> expired;
  if (now.has_extents) expired = static_cast<double>(now.expired);
  series.expired.set(registry_, "pessoa_queue_expired_records",
                     "Records that retention or compaction removed before a queue finished them.", labels,
                     expired);
}

} // namespace pessoa::node

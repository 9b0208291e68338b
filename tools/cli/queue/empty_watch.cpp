#include "tools/cli/queue/empty_watch.hpp"

#include "tools/cli/queue/queue.hpp"
#include "tools/common/reports/readable_logs.hpp"

#include <algorithm>

namespace pessoa::cli {

client::result<client::queue_description> empty_watch::describe_own_topics() const {
  PESSOA_TRY(auto queue, client::queue_admin{cluster_}.describe(queue_));
  std::erase_if(queue.partitions,
                [&](const auto& each) { return std::ranges::count(topics_, each.at.topic) == 0; });
  return queue;
}

// Markers and aborted records have offsets too, and only reading tells them from jobs.
bool empty_watch::has_only_gaps_left() const {
  const auto report = measure_queue(cluster_, queue_);
  return report && std::ranges::all_of(report->lags, [&](const auto& each) {
           return each.second.records == 0 || std::ranges::count(topics_, each.first.topic) == 0;
         });
}

// Empty if there is nothing to say yet.
std::string empty_watch::explain(const client::queue_description& queue) const {
  const auto counts = queue.counts();
  if (obstacle_ == obstacle::no_leader) return "a partition whose leader does not answer";
  if (obstacle_ == obstacle::dying)
    return number_of(counts.dying, "dead letter")
           + " that cannot be written: 'pessoa cluster health' says why";
  if (obstacle_ == obstacle::held) return number_of(counts.held, "job") + " that other workers hold";
  if (obstacle_ == obstacle::delayed) return "the next delivery of " + number_of(counts.delayed, "job");
  std::vector<client::topic_partition> unread;
  for (const auto& each : queue.partitions)
    if (each.lag() > 0) unread.push_back(each.at);
  const auto logs = find_readable_logs(cluster_, unread);
  return logs && !logs->blocked.empty() ? describe_blocked(client::admin{cluster_}, logs->blocked) : "";
}

client::result<bool> empty_watch::is_empty() {
  constexpr std::chrono::seconds quiet_wait{2};
  const auto queue = describe_own_topics();
  // The worker tells of troubles with the connection.
  if (!queue && (queue.error().code == ec::timed_out || queue.error().retriable())) return false;
  if (!queue) return queue.error();
  // A topic was deleted, which the worker is about to report.
  if (queue->topics().size() < topics_.size()) return false;
  const auto counts = queue->counts();
  const auto lag = queue->lag();
  if (lag == 0 || (lag && counts.unfinished() == 0 && has_only_gaps_left())) return true;

  const auto found = !lag                 ? obstacle::no_leader
                     : counts.held > 0    ? obstacle::held
                     : counts.delayed > 0 ? obstacle::delayed
                     : counts.dying > 0   ? obstacle::dying
                                          : obstacle::unread;
  const auto now = clock::now();
  if (found != obstacle_ || counts.dead != dead_) changed_at_ = now;
  obstacle_ = found;
  dead_ = counts.dead;
  PESSOA_TRY(const auto timeout_ms, cluster_.settings().get("default.api.timeout.ms"));
  if (found == obstacle::dying && now - changed_at_ > std::chrono::milliseconds{std::stoll(timeout_ms)}) {
    client::error why{ec::timed_out, "queue " + queue_ + " is not empty: it has " + explain(*queue)};
    why.hint = "its records stay dying until a worker runs and the letters can be written";
    return why;
  }
  if (found == told_ || now - changed_at_ < quiet_wait) return false;
  if (const auto reason = explain(*queue); !reason.empty()) {
    term_.say("waiting for " + reason);
    told_ = found;
  }
  return false;
}

} // namespace pessoa::cli

#include "tools/cli/queue/empty_watch.hpp"

#include "client/scan.hpp"
#include "services/program/values.hpp"
#include "services/reports/open_transactions.hpp"
#include "services/reports/queue_limit.hpp"
#include "tools/cli/queue/lost_jobs.hpp"
#include "tools/cli/queue/queue.hpp"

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
  const auto report = reports::measure_queue(cluster_, queue_);
  return report && std::ranges::all_of(report->lags, [&](const auto& each) {
           return each.second.records == 0 || std::ranges::count(topics_, each.first.topic) == 0;
         });
}

// Requires: the obstacle is not `unread`.
std::string empty_watch::explain(const client::queue_description& queue) const {
  const auto counts = queue.counts();
  if (obstacle_ == obstacle::no_leader)
    return "a partition whose leader cannot serve the queue: 'pessoa status' says why";
  if (obstacle_ == obstacle::dying)
    return number_of(counts.dying, "dead letter") + " that cannot be written: "
           + (queue.letter_refusal.empty() ? "'pessoa cluster health' says why"
                                           : queue.letter_refusal + "; " + queue.letter_remedy);
  if (const auto limit = reports::find_reached_limit(queue))
    return "room: the queue " + limit->problem + "; " + limit->remedy;
  if (obstacle_ == obstacle::held) return number_of(counts.held, "job") + " that other workers hold";
  return "the next delivery of " + number_of(counts.delayed, "job");
}

// Empty if there is nothing to say yet. A worker is not told why the leader cannot read its log, but a consumer is.
client::result<std::string> empty_watch::explain_unread(const client::queue_description& queue) {
  constexpr std::chrono::seconds reading_time{4}, reading_interval{20};
  client::partition_ranges wanted;
  std::vector<client::topic_partition> unread;
  for (const auto& each : queue.partitions)
    if (each.lag() > 0) {
      unread.push_back(each.at);
      wanted[each.at] = {each.counts.unfinished() > 0 ? std::max(each.start, each.log_start) : each.next,
                         client::scan::no_end};
    }
  if (const auto logs = find_readable_logs(cluster_, unread); logs && !logs->blocked.empty())
    return reports::describe_blocked(client::admin{cluster_}, logs->blocked);
  // Seldom, because it counts against the worker's quota.
  if (clock::now() < read_again_at_) return std::string{};
  read_again_at_ = clock::now() + reading_interval;
  auto reader = client::scan::open(cluster_, {.deleted = client::on_deleted::skip, .settings = {}});
  if (!reader || !reader->add(wanted)) return std::string{};
  for (const auto until = clock::now() + reading_time; !reader->is_done() && clock::now() < until;) {
    const auto records = reader->poll(std::chrono::milliseconds{100});
    if (!records && records.error().code == ec::corrupt_data) return records.error();
    if (!records) break;
    for (const auto& record : *records)
      reader->finish({std::string{record.topic}, record.partition});
    if (const auto troubles = reader->source().troubles(); !troubles.empty()) return troubles.back();
  }
  return std::string{};
}

void empty_watch::note_obstacle(const client::queue_description& queue) {
  const auto counts = queue.counts();
  const auto found = !queue.lag()                         ? obstacle::no_leader
                     : reports::find_reached_limit(queue) ? obstacle::limit
                     : counts.held > 0                    ? obstacle::held
                     : counts.delayed > 0                 ? obstacle::delayed
                     : counts.dying > 0                   ? obstacle::dying
                                                          : obstacle::unread;
  auto progress = counts.dead;
  for (const auto& each : queue.partitions)
    progress += each.start + each.end;
  if (found != obstacle_ || progress != progress_) changed_at_ = clock::now();
  obstacle_ = found;
  progress_ = progress;
}

client::result<void> empty_watch::tell(const client::queue_description& queue) {
  constexpr std::chrono::seconds quiet_wait{2};
  if (obstacle_ == told_ || clock::now() - changed_at_ < quiet_wait) return {};
  PESSOA_TRY(const auto reason, obstacle_ == obstacle::unread ? explain_unread(queue)
                                                              : client::result<std::string>{explain(queue)});
  if (reason.empty()) return {};
  term_.say("waiting for " + reason);
  told_ = obstacle_;
  return {};
}

client::result<bool> empty_watch::is_empty() {
  const auto queue = describe_own_topics();
  // The worker tells of troubles with the connection.
  if (!queue && (queue.error().code == ec::timed_out || queue.error().retriable())) return false;
  if (!queue) return queue.error();
  // A topic was deleted, which the worker is about to report.
  if (queue->topics().size() < topics_.size()) return false;
  const auto lag = queue->lag();
  // Until the worker's fetch has passed deleted jobs, the next run would report them again.
  if (lag == 0 || (lag && queue->counts().unfinished() == 0 && has_only_gaps_left()))
    return std::ranges::all_of(queue->partitions,
                               [&](const auto& each) { return unread_deleted_offsets(*queue, each) == 0; });

  note_obstacle(*queue);
  PESSOA_TRY(const auto timeout_ms, cluster_.settings().get("default.api.timeout.ms"));
  if (obstacle_ == obstacle::dying
      && clock::now() - changed_at_ > std::chrono::milliseconds{std::stoll(timeout_ms)}) {
    client::error why{ec::timed_out, "queue " + queue_ + " is not empty: it has " + explain(*queue)};
    why.hint = "its records stay dying until a worker runs and the letters can be written";
    return why;
  }
  PESSOA_CHECK(tell(*queue));
  return false;
}

void empty_watch::tell_of_scheduled_jobs() const {
  const auto queue = describe_own_topics();
  if (const auto due = queue ? queue->next_due_ms() : std::nullopt)
    term_.say("not due yet: " + number_of(queue->counts().scheduled, "scheduled job") + ", the next for "
              + program::format_time(timestamp{*due}));
}

void empty_watch::tell_of_unread_records() {
  const auto queue = describe_own_topics();
  if (!queue) return;
  if (queue->lag() == 0) {
    obstacle_ = told_ = obstacle::none;
    return;
  }
  note_obstacle(*queue);
  if (obstacle_ != obstacle::unread && obstacle_ != obstacle::limit) return;
  if (const auto told = tell(*queue); !told && told.error().code == ec::corrupt_data) {
    term_.warn("waiting: " + told.error().message);
    told_ = obstacle_;
  }
}

} // namespace pessoa::cli

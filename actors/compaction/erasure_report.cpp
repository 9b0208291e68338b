#include "actors/compaction/erasure_report.hpp"

#include "actors/compaction/erasure_watch.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

namespace pessoa::actors {

namespace {

// A node that was down, or a topic with a new bound, is overdue until its next round.
constexpr duration overdue_patience = std::chrono::minutes{10};
constexpr duration obstacle_patience = std::chrono::seconds{5};

remnant explain(const compaction_obstacle& obstacle, const std::string& topic) {
  using cause = compaction_obstacle::cause;
  constexpr auto waiting = remnant::outlook::waiting;
  constexpr auto see_status = "'pessoa status' names the cause";
  switch (obstacle.why) {
  case cause::behind:
    return {waiting, "replica", "it lacks records of its leader", see_status};
  case cause::uncommitted:
    return {waiting, "replica", "its newest records are not committed or not indexed yet", see_status};
  case cause::transaction:
    return {waiting, "transaction", "a transaction is open since offset " + obstacle.detail,
            "let it end, or find it with 'pessoa txn list' and run 'pessoa txn abort'"};
  case cause::young:
    return {waiting, "min.compaction.lag.ms", "min.compaction.lag.ms keeps its newest records",
            "wait for that time, or run "
                + cited(command_for("topic alter", topic, "-c min.compaction.lag.ms=0"))};
  case cause::backup:
    return {waiting, "backup", "a backup is copying it, with its old values",
            "let the backup end, and replace it with a newer one"};
  case cause::floors:
    return {waiting, "group", "it is not known how far groups and queues have read", see_status};
  case cause::queue:
    return {waiting, "queue", joined("queue ", pessoa::quoted(obstacle.detail), " has unfinished jobs in it"),
            "let a worker finish them, or run "
                + cited(command_for("queue delete", obstacle.detail, "--topic", topic, "--yes"))};
  case cause::cut:
    return {waiting, "owner", obstacle.detail + " has not finished a snapshot or a transaction",
            "let it run; if it is no longer in use, run " + cited(hand_over_command(topic, ""))};
  case cause::failure:
    return {waiting, "replica", obstacle.detail, "mend that; the node then tries again"};
  case cause::none:
    break;
  }
  return {remnant::outlook::going, "replica", "compaction has not caught up",
          "raise max.compaction.lag.ms, or spread the topic over more nodes"};
}

std::string overdue_subject(const partition_key& key) { return "overdue/" + to_string(key); }

} // namespace

std::string erasure_report::topic_name() const {
  const auto routes = env_.routes != nullptr ? env_.routes->load() : nullptr;
  const auto* topic = routes != nullptr ? routes->find(key_.topic) : nullptr;
  return topic != nullptr ? topic->name : to_string(key_.topic);
}

remnant erasure_report::describe(const compaction_obstacle& obstacle, const std::string& predicate) const {
  const auto topic = topic_name();
  auto out = explain(obstacle, topic);
  out.message = joined(topic, '[', key_.index, "] on node ", env_.self, ' ', predicate, ": ", out.message);
  return out;
}

std::optional<remnant> erasure_report::describe_bucket() const {
  if (!is_in_bucket_) return std::nullopt;
  // It may only be that the leader has not read the bucket yet.
  return remnant{
      remnant::outlook::waiting, "bucket",
      joined("the bucket may have records of ", topic_name(), '[', key_.index,
             "] from before the topic was compacted"),
      "if you have truncated them all, run it again after --bucket-interval; otherwise copy the topic "
      "with 'pessoa topic copy', and delete it"};
}

void erasure_report::note_pending(int64_t request, const compaction_obstacle& obstacle) const {
  if (env_.erasures != nullptr)
    env_.erasures->note(key_, {request, describe(obstacle, "is not compacted yet"), describe_bucket()});
}

void erasure_report::note_done(int64_t request, offset tombstones_end) const {
  if (env_.erasures != nullptr)
    env_.erasures->note(key_, {request, std::nullopt, describe_bucket(), tombstones_end});
}

void erasure_report::note_overdue(const compaction_obstacle& obstacle) {
  const auto now = env_.time->now();
  if (!overdue_since_) overdue_since_ = now;
  const bool is_at_work = obstacle.why == compaction_obstacle::cause::none;
  if (now - *overdue_since_ < (is_at_work ? overdue_patience : obstacle_patience)) return;
  auto what = describe(obstacle, "is overdue, and may keep deleted values beyond max.compaction.lag.ms");
  env_.notices.note(
      {overdue_subject(key_), std::move(what.message), std::move(what.remedy), false, key_.topic}, now,
      env_.upkeep_interval + std::chrono::hours{1});
}

void erasure_report::note_in_time() {
  if (std::exchange(overdue_since_, std::nullopt)) env_.notices.clear(overdue_subject(key_));
}

} // namespace pessoa::actors

// For `queue work`: whether a worker's topics have work left, and why an idle worker still waits.
#pragma once

#include "services/program/console.hpp"
#include "services/reports/queue_report.hpp"

namespace pessoa::cli {

class empty_watch {
public:
  empty_watch(program::console& term, client::cluster cluster, std::string queue,
              std::vector<std::string> topics)
      : term_(term), cluster_(std::move(cluster)), queue_(std::move(queue)), topics_(std::move(topics)) {}

  // True if no record is unfinished or unread. Errors: those of queue_admin::describe() that do not pass; timed_out (only
  // dying records are left, and no dead letter was written for "default.api.timeout.ms"); corrupt_data.
  client::result<bool> is_empty();
  // For a worker without an end: says only why records that nobody holds do not come.
  void tell_of_unread_records();
  // They do not count as work that is left.
  void tell_of_scheduled_jobs() const;
  [[nodiscard]] client::result<client::queue_description> describe_own_topics() const;

private:
  enum class obstacle : uint8_t { none, no_leader, dying, held, delayed, unread, limit };
  using clock = std::chrono::steady_clock;

  [[nodiscard]] bool has_only_gaps_left() const;
  [[nodiscard]] std::string explain(const client::queue_description& queue) const;
  client::result<std::string> explain_unread(const client::queue_description& queue);
  void note_obstacle(const client::queue_description& queue);
  client::result<void> tell(const client::queue_description& queue);

  program::console& term_;
  client::cluster cluster_;
  std::string queue_;
  std::vector<std::string> topics_;
  obstacle obstacle_ = obstacle::none, told_ = obstacle::none;
  int64_t progress_ = 0; // a sum that changes when records are read, finished or buried
  clock::time_point changed_at_ = clock::now(); // of `obstacle_` or `progress_`
  clock::time_point read_again_at_ = clock::now();
};

} // namespace pessoa::cli

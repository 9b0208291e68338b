// The queues of one run of `pessoa restore`. Progress is set only in topics that are *restoring*, so a repeated run moves no queue.
#pragma once

#include "client/queue_state.hpp"
#include "services/backup/report.hpp"

namespace pessoa::backup {

class queue_restore {
public:
  queue_restore(const client::cluster& cluster, const manifest& backup, transfer_report& report)
      : cluster_(cluster), backup_(backup), report_(report) {}

  // In this order. The first changes nothing; it also fails if a saved consumer group has the name of a queue in the cluster.
  client::result<void> plan(const std::vector<const saved_topic*>& topics, bool of_all_topics);
  // Before the topics exist, because a queue that a worker creates has other settings.
  client::result<void> create() const;
  // After the records, and before *restoring* ends.
  client::result<void> set_progress() const;

private:
  struct planned_queue {
    std::string name;
    share_settings settings;
    std::vector<const saved_topic*> topics = {}; // of the backup, in which it has progress
    bool is_needed = false;                      // it must exist after this run
    bool exists = false;                         // before this run
  };

  void select(const std::vector<const saved_topic*>& topics, bool of_all_topics);
  client::result<void> check_names();
  client::result<void> check_new(const planned_queue& queue) const;
  client::result<void> check_existing(const planned_queue& queue) const;
  void note_missing_topics(const planned_queue& queue,
                           const std::map<std::string, client::topic_info>& present) const;

  const client::cluster& cluster_;
  const manifest& backup_;
  transfer_report& report_;
  std::map<std::string, const saved_topic*> unfinished_; // the topics that this run fills, by name
  std::vector<planned_queue> queues_;
};

} // namespace pessoa::backup

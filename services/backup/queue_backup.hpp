// The queues of one run of `pessoa backup`. Their progress is saved with its topic, so that it always fits the saved records.
#pragma once

#include "client/queue_state.hpp"
#include "services/backup/report.hpp"

namespace pessoa::backup {

class queue_backup {
public:
  explicit queue_backup(transfer_report& report) : report_(report) {}

  // Before the ends of the partitions are read, so that no record counts as done that the backup lacks.
  client::result<void> read(const client::cluster& cluster);
  // To a topic whose records are copied.
  void add_progress(saved_topic& topic) const;
  // `backup` has the topics of this run, which are `saved`, and those that it keeps from earlier runs.
  void add_settings(manifest& backup, const std::set<std::string>& saved, bool of_all_topics) const;

private:
  void note_missing_topics(const std::string& name, const client::stored_queue& queue, const manifest& backup,
                           const std::set<std::string>& saved, bool of_all_topics) const;
  void drop_deleted(manifest& backup) const;
  void settle_shared_names(manifest& backup, const std::set<std::string>& saved) const;

  transfer_report& report_;
  std::map<std::string, client::stored_queue> queues_;
  std::map<std::string, std::string> topic_names_; // by id
};

} // namespace pessoa::backup

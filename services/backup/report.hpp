// The options, the progress and the last line that backup and restore share.
#pragma once

#include "services/backup/manifest.hpp"
#include "services/program/connection.hpp"

#include <set>

namespace pessoa::backup {

struct backup_options {
  program::connection_options connection;
  std::string directory;
  std::vector<std::string> patterns;
  bool as_json = false;
};
void add_backup_options(program::command app, backup_options& options,
                        const std::string& about_directory = "The directory of the backup");

// "1 topic", "2 topics".
std::string counted(uint64_t count, const char* noun);

class transfer_report {
public:
  explicit transfer_report(program::console& term) : term_(term) {}

  // Adds `copied` to the bytes that were copied, and draws a bar if stderr is a terminal.
  void show_progress(const std::string& activity, uint64_t done, uint64_t all, uint64_t copied);
  void end_progress() { term_.end_progress(); }
  void finished(const saved_topic& topic);
  void finished_topic(uint64_t partitions, uint64_t bytes);
  void finished_group(const std::string& id) { groups_.insert(id); }
  void finished_queue() { ++queues_; }
  void note(const std::string& text);
  void note(const std::vector<std::string>& texts);
  // Prints the totals after `verb`, or the error. Returns the exit status.
  int end(const client::result<void>& outcome, const std::string& verb, bool as_json);

private:
  program::console& term_;
  uint64_t topics_ = 0, partitions_ = 0, queues_ = 0, bytes_ = 0, copied_ = 0;
  std::string cut_; // that all topics have; else empty
  std::set<std::string> groups_;
  std::vector<std::string> notes_;
};

} // namespace pessoa::backup

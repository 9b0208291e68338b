// Knows which files of this node may still have values that a request for compaction covers. Any thread.
//
// Replicas report on their segments. The journal and all other folders are looked at here.
#pragma once

#include "actors/compaction/journal_purger.hpp"
#include "schema/records/compaction_progress.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace pessoa::actors {

struct topic_route;

struct replica_progress {
  int64_t request = 0;                // its number
  std::optional<remnant> left = {};   // nullopt: the segments are clean
  std::optional<remnant> bucket = {}; // from a leader
  offset tombstones_end{0};           // as in compaction_progress
};

class erasure_watch {
public:
  erasure_watch(const environment& env, std::string data_directory)
      : env_(env), path_(std::move(data_directory)), journal_(env) {}

  [[nodiscard]] journal_purger& journal() { return journal_; }

  void note(const partition_key& key, replica_progress progress);
  // The replica is closed. Another log may take its place.
  void forget(const partition_key& key);

  // Of the topic's newest request. Blocking. Errors: unknown_topic_id, not_found (there is no request), and those of
  // protocol::check_can_be_compacted().
  [[nodiscard]] result<compaction_progress> progress(const topic_id& id);

private:
  // The purge that follows the last replica of a request.
  struct awaited_purge {
    int64_t request = 0;
    uint64_t number = 0;
  };

  void add_replicas(const topic_route& topic, compaction_progress& out) const;
  void add_former_replicas(const topic_route& topic, compaction_progress& out) const;
  void add_journal(const topic_route& topic, compaction_progress& out);
  void add_kept_copies(const topic_route& topic, compaction_progress& out) const;
  // The paths in that folder whose names have the topic's id.
  [[nodiscard]] std::vector<std::string> folders_of(const topic_id& topic, const std::string& folder,
                                                    compaction_progress& out) const;
  [[nodiscard]] std::vector<std::string> list(const std::string& folder, compaction_progress& out) const;

  const environment& env_;
  const std::string path_;
  journal_purger journal_;
  mutable std::mutex mutex_;
  std::map<partition_key, replica_progress> replicas_;
  std::map<topic_id, awaited_purge> purges_;
};

} // namespace pessoa::actors

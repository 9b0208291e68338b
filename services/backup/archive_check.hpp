// Has the nodes check the objects of partitions, and words what is missing: for a restore, `cluster verify` and `bucket give-up`.
#pragma once

#include "client/archive_access.hpp"

#include <functional>
#include <set>

namespace pessoa::backup {

struct checked_partition {
  client::topic_partition at;
  partition_key key;
  partition_origin origin; // of its newest object; records below the start do not count
  std::vector<chain_gap> gaps = {};
  uint64_t objects = 0, bytes = 0;        // that are sound
  std::optional<offset> local_start = {}; // of its leader, if it has one
};

// Fills in the rest of each. The archive's cluster may run: an origin's start rises if its objects are deleted meanwhile.
client::result<void> check_archived_partitions(const client::archive_access& archives,
                                               const archive_id& archive,
                                               std::vector<checked_partition>& partitions,
                                               const std::function<void(uint64_t done)>& progress = {});

struct archive_findings {
  uint64_t objects = 0, bytes = 0;
  std::vector<std::string> problems = {}; // each begins with its partition
  std::vector<std::string> give_ups =
      {};                          // the commands that delete the records up to each partition's last gap
  std::set<int32_t> restarts = {}; // the leaders that count on newest objects which are gone
};
[[nodiscard]] archive_findings findings_of(const std::vector<checked_partition>& partitions);

// Checks these partitions of the topics in the cluster's own archive, also that their objects reach as far as their leaders believe.
// Errors: those of archive_access; not_found if the cluster has no archive.
client::result<archive_findings> check_own_archive(const client::cluster& cluster,
                                                   const std::vector<client::topic_info>& topics);
// The first problem; empty if it has none, or cannot be checked.
[[nodiscard]] std::string archive_problem_of(const client::cluster& cluster,
                                             const client::topic_partition& at);

// For problems in the cluster's own archive.
[[nodiscard]] std::string remedy_for(const archive_findings& found);

// Gives an error of the nodes' store a hint about the bucket.
[[nodiscard]] client::error with_bucket_hint(client::error why);

} // namespace pessoa::backup

// The questions of a backup's cut, each to many leaders at a time. On the loop; each is repeated through failovers.
#pragma once

#include "client/backup/cut_contents.hpp"
#include "client/rpc/engine.hpp"

namespace pessoa::client {

struct commit_pause {
  int32_t epoch = -1; // -1: there is none
  uint64_t number = 0;
};
// By partition of the transactions topic. Shared, so that the pauses of a call that was given up can be ended.
using commit_pauses = std::shared_ptr<std::vector<commit_pause>>;

// A lease of 0 pauses nothing. Error also: not_found, if a commit cannot get its markers.
kj::Promise<result<bool>> pause_commits(engine& core, const commit_pauses& pauses, duration lease);
// Error also: not_found, if a pause has ended before.
kj::Promise<result<bool>> resume_commits(engine& core, const commit_pauses& pauses);

// They fill in the `groups` and the `partitions` of the topics. `count`: the partitions of the offsets topic.
kj::Promise<result<bool>> read_group_offsets(engine& core, size_t count,
                                             const std::shared_ptr<cluster_cut>& into);
// The leaders wait until they know all that the client's metadata has.
kj::Promise<result<bool>> read_partition_ends(engine& core, const std::shared_ptr<cluster_cut>& into);

} // namespace pessoa::client

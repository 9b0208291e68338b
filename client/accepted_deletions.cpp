#include "client/accepted_deletions.hpp"

#include "client/cluster_state.hpp"
#include "client/core/deletion_watch.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/rpc/transaction_calls.hpp"

namespace pessoa::client {

result<void> accept_missed_deletions(const cluster& on, const std::string& group,
                                     const std::vector<topic_partition>& partitions) {
  const auto ask = [group, partitions](engine& core) { return stable_offsets(core, group, partitions); };
  PESSOA_TRY(const auto positions, on.internals()->wait<std::vector<group_position>>(ask));
  std::vector<sought_offset> wanted;
  for (const auto& each : positions)
    if (each.offset >= 0 && has_worker_mark(each.metadata))
      wanted.push_back({each.at, each.offset, std::string{deletions_accepted}, each.epoch});
  PESSOA_CHECK(
      on.internals()->wait<bool>([group, wanted](engine& core) { return seek_group(core, group, wanted); }));
  return {};
}

} // namespace pessoa::client

// The calls with which `pessoa restore` has a cluster read its bucket, and take over an archive there. Not installed.
//
// All block, and are repeated through failovers up to "default.api.timeout.ms". They are those of client.capnp, from listArchives
// to checkArchivedChains.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/records/archive_contents.hpp"

namespace pessoa::client {

class archive_access {
public:
  explicit archive_access(cluster on) : cluster_(std::move(on)) {}

  result<archive_list> archives() const;
  result<archive_catalog> catalog(const archive_id& archive) const;
  // Requires: at most archived_partitions_max keys.
  result<std::vector<archived_partition>>
  partitions(const archive_id& archive, const std::vector<partition_key>& keys, bool numbers_only) const;
  result<archived_groups> groups(const archive_id& archive, const std::string& from) const;
  result<std::vector<sign_of_life>> signs(const archive_id& archive) const;
  // Takes each check further, and keeps their order.
  result<std::vector<chain_check>> check_chains(const archive_id& archive,
                                                const std::vector<chain_check>& checks) const;

  result<topic_info> begin_restore(const archived_topic& topic, uint64_t source,
                                   const archive_origin& origin) const;
  result<void> adopt(const archive_id& archive, uint32_t topics, bool rehearsal) const;
  // Removes the former cluster's catalogs. Its objects stay until an operator claims the bucket.
  result<void> end_restore() const;

private:
  cluster cluster_;
};

} // namespace pessoa::client

// Reads archives in this node's bucket for a restore; nothing is changed. docs/internals/protocols/backup.md
//
// Errors of all: denied (it needs alter on the cluster), not_found (the node has no bucket), those of the store, and corrupt_data
// and unsupported_version, which name the object.
#pragma once

#include "api/front.hpp"
#include "schema/records/archive_contents.hpp"

namespace pessoa::api {

kj::Promise<result<archive_list>> list_archives(front& node);

// The one that was written last. Error also: not_found.
kj::Promise<result<archive_catalog>> read_newest_catalog(front& node, const archive_id& archive);

// In the order of `keys`. With `numbers_only` no object is read. Error also: invalid_argument (too many keys).
kj::Promise<result<std::vector<archived_partition>>>
read_archived_partitions(front& node, const archive_id& archive, const std::vector<partition_key>& keys,
                         bool numbers_only);

// `from`: empty, or `next` of the previous answer.
kj::Promise<result<archived_groups>> read_archived_groups(front& node, const archive_id& archive,
                                                          const std::string& from);

} // namespace pessoa::api

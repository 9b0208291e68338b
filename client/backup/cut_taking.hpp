// Takes one moment of a cluster: the groups' offsets and the partitions' ends, while no transaction commits. On the loop.
//
// Rules: docs/internals/protocols/backup.md.
#pragma once

#include "client/backup/backup_hold.hpp"
#include "client/backup/cut_contents.hpp"

namespace pessoa::client {

using topic_filter = std::function<bool(const std::string& name)>;

// Begins again after a failover, until `timeout` has passed. Afterwards `hold` has the topics of the cut, and no others.
// Requires: hold->begin() has succeeded. Error also: timed_out, with the cause.
kj::Promise<result<cluster_cut>> take_cut(engine& core, std::shared_ptr<backup_hold> hold,
                                          topic_filter selected, duration timeout);

} // namespace pessoa::client

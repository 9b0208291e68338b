// The schema store in a restore. Records name their schemas by id, so the cluster must end up with the backup's ids.
#pragma once

#include "tools/cli/backup/backup_directory.hpp"
#include "tools/cli/backup/report.hpp"

namespace pessoa::cli {

// False if the cluster has a store of its own with all the saved schemas under their ids. Error: topic_exists, if that store
// lacks one or has another.
client::result<bool> needs_schema_store(const client::cluster& cluster, const backup_directory& directory,
                                        const saved_topic& saved, transfer_report& report);

// Gives the guarded ones among these topics the present ids of their subjects.
client::result<void> update_restored_guards(const client::cluster& cluster,
                                            const std::vector<const saved_topic*>& topics);

} // namespace pessoa::cli

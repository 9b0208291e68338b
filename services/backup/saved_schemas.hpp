// The schema store of a backup beside that of a cluster. Records name their schemas by id, so an id must keep its meaning.
#pragma once

#include "services/backup/backup_directory.hpp"
#include "services/backup/report.hpp"
#include "services/registry/store/change.hpp"

namespace pessoa::backup {

// Whether the cluster's store may replace the saved one while topic `kept` of an earlier run stays. Error: topic_exists.
client::result<void> check_store_replaceable(const client::cluster& cluster,
                                             const backup_directory& directory, const saved_topic& saved,
                                             const std::string& kept);

// False if the cluster has a store of its own with all the saved schemas under their ids. Error: topic_exists, if that store
// lacks one or has another.
client::result<bool> needs_schema_store(const client::cluster& cluster, const backup_directory& directory,
                                        const saved_topic& saved, transfer_report& report);

// Gives the guarded ones among these topics the present ids of their subjects, if the cluster has the backup's schemas.
client::result<void> update_restored_guards(const client::cluster& cluster,
                                            const std::vector<const saved_topic*>& topics,
                                            bool has_saved_schemas, transfer_report& report);

// For a cluster that is about to get the saved store: which of its ids do not hold for the records that are there already.
client::result<std::vector<registry::set_provenance>>
find_records_before_store(const client::cluster& cluster, const backup_directory& directory);

// Tells the cluster's store, if there is one, which of its ids do not hold for these restored topics, and adds `notes`.
client::result<void> note_restored_ids(const client::cluster& cluster, const backup_directory& directory,
                                       const std::vector<const saved_topic*>& topics,
                                       std::vector<registry::set_provenance> notes, transfer_report& report);

} // namespace pessoa::backup

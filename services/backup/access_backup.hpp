// Saves and restores the users, access rules and quotas of a cluster.
#pragma once

#include "services/backup/backup_directory.hpp"
#include "services/backup/report.hpp"

namespace pessoa::backup {

// Saves what the caller may read, and notes the rest. For that rest, an earlier backup in the directory stays.
client::result<void> back_up_access(const client::cluster& cluster, const backup_directory& to,
                                    transfer_report& report);

// The saved entries that the cluster does not have yet. Notes the users and quotas that it has. Changes nothing.
// Errors also: not_found (the backup has none), denied.
client::result<access_changed> find_missing_access(const client::cluster& cluster,
                                                   const backup_directory& from, transfer_report& report);
client::result<void> restore_access(const client::cluster& cluster, access_changed missing,
                                    transfer_report& report);

} // namespace pessoa::backup

// pessoa restore BUCKET [--archive ID] [--no-retention] [--rehearse] [--allow-gaps]. docs/internals/protocols/backup.md
#pragma once

#include "services/backup/report.hpp"

namespace pessoa::backup {

struct bucket_restore_options {
  std::optional<std::string> archive;
  bool no_retention = false, rehearse = false, allow_gaps = false;
};

// Whether it is an address of S3, or a directory that has an archive and no backup.
[[nodiscard]] bool names_a_bucket(const std::string& source);

client::result<void> restore_bucket(program::console& term, const backup_options& source,
                                    const bucket_restore_options& options, transfer_report& report);

} // namespace pessoa::backup

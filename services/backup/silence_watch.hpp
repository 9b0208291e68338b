// Finds out whether an archive's cluster has stopped, by watching its signs of life. docs/internals/protocols/catalogs.md
#pragma once

#include "client/archive_access.hpp"
#include "services/backup/report.hpp"

namespace pessoa::backup {

// Error of all: directory_in_use, if a sign has been renewed since the beginning; those of archive_access.
class silence_watch {
public:
  static client::result<silence_watch> begin(const client::archive_access& archives,
                                             const archive_id& archive);

  // Blocks until the signs have been the same for long enough. The time since the beginning counts.
  client::result<void> wait(transfer_report& report) const;
  client::result<void> check() const;

private:
  silence_watch(const client::archive_access& archives, const archive_id& archive,
                std::vector<sign_of_life> signs)
      : archives_(&archives), archive_(archive), signs_(std::move(signs)) {}

  const client::archive_access* archives_;
  archive_id archive_;
  std::vector<sign_of_life> signs_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

} // namespace pessoa::backup

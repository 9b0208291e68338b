// Decides which topics and offsets of an archive a restore brings back, and words what it cannot. Pure.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/records/archive_contents.hpp"

namespace pessoa::backup {

struct found_topic {
  archived_topic topic;
  std::vector<archived_partition> partitions = {};

  [[nodiscard]] uint64_t bytes() const;
};

struct archive_plan {
  std::vector<found_topic> topics; // the schema store is the first
  std::map<std::string, std::vector<client::group_offset>> groups;
  std::vector<std::string> notes;
  std::vector<std::string> left_out = {}; // the notes with which the restore ends
};

// The restore_source of the topics from this archive. Not 0.
[[nodiscard]] uint64_t restore_source_of(const archive_id& archive);

// `topics`: without the internal ones. `no_retention`: retention.ms becomes -1.
[[nodiscard]] archive_plan plan_archive_restore(std::vector<found_topic> topics,
                                                const std::vector<archived_groups>& groups,
                                                bool no_retention);

// Whether the cluster of `own` had only begun to restore the archive that has `other`, as one for a rehearsal has.
[[nodiscard]] bool began_to_restore(const archive_catalog& own, const archive_catalog& other);

} // namespace pessoa::backup

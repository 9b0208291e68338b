// Decides what a backup copies, before a record is read: the topics, the groups' offsets, and the range of each partition.
#pragma once

#include "client/backup_access.hpp"
#include "services/backup/manifest.hpp"

#include <optional>

namespace pessoa::backup {

struct planned_topic {
  client::topic_description described;
  saved_topic entry;                            // without partitions
  std::vector<client::offset_range> ranges;     // by partition
  std::vector<client::cut_partition> cuts = {}; // likewise; empty: the backup makes no cut
};
using backup_plan = std::vector<planned_topic>;

// The topics that match the patterns, without the cluster's own.
client::result<std::vector<client::topic_info>> list_selected(const client::admin& admin,
                                                              const std::vector<std::string>& patterns);

// The committed offsets in these topics, by topic id. The group with an empty name is left out.
client::result<std::map<std::string, saved_groups>>
read_group_offsets(const client::admin& admin, const std::vector<client::group_info>& groups,
                   const std::vector<client::topic_info>& topics);

// A topic with its settings, and without ranges. Nullopt: it was deleted.
client::result<std::optional<planned_topic>> plan_topic(const client::admin& admin, const std::string& name);

// The topics of a cut with their ranges and groups, the compacted ones first so that their hold ends soon.
// Error also: unknown_topic, for a topic that was deleted since.
client::result<backup_plan> plan_cut(const client::admin& admin, client::cluster_cut cut);

// Each range ends at the partition's present high watermark.
client::result<void> plan_ranges(const client::backup_access& from, backup_plan& plan);

} // namespace pessoa::backup

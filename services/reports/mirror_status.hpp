// The state of all mirrors, as their destination knows it.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/mirror_report.hpp"
#include "services/program/json.hpp"

namespace pessoa::reports {

struct mirrored_partition {
  client::topic_partition at;
  int64_t position = 0;                // the end of the copy at the time of the report
  std::optional<mirror_report> report; // none: the verdict is stale, and the lag is unknown
  mirror_verdict verdict;
};

[[nodiscard]] mirrored_partition unreported_partition(client::topic_partition at);

struct mirror_status {
  std::vector<mirrored_partition> partitions; // of the mirrors that are not promoted, in order
  std::vector<std::string> left_out; // sentences about topics, settings and groups that are not copied

  [[nodiscard]] bool is_healthy() const;
};

[[nodiscard]] inline bool is_unpromoted_mirror(const client::topic_info& topic) {
  return topic.mirror && topic.restoring;
}

// `reports` are the offsets of the group `__mirror`.
[[nodiscard]] mirror_status mirror_status_of(const std::vector<client::topic_info>& topics,
                                             const std::vector<client::group_offset>& reports,
                                             int64_t now_ms);
// Of those among `topics` that are mirrors. If there is none, the cluster is not asked.
client::result<mirror_status> read_mirror_status(const client::cluster& cluster,
                                                 const std::vector<client::topic_info>& topics);

// {"healthy", "leftOut": [TEXT], "partitions": [{"topic", "partition", "source", "state", "stale", "reason", "position",
// "sourceEnd", "lag", "lagSeconds", "reportedMs"}]}. Without a report, source and the numbers are null.
program::json mirror_status_as_json(const mirror_status& status);

} // namespace pessoa::reports

// The lag of a consumer group, in records and in seconds.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/ownership_offsets.hpp"
#include "services/program/json.hpp"

#include <functional>

namespace pessoa::reports {

// How far a group is behind in one partition. Records that were removed do not count.
struct partition_progress {
  client::group_offset offset;
  std::optional<int64_t> log_end = {};
  int64_t log_start = 0;
  std::optional<int64_t> lag_seconds = {}; // the age of the first record that it has not read
  int64_t gaps = 0;                        // offsets in the lag that were seen to have no record
  bool is_counted = false;                 // the lag was read to its end; otherwise it is an upper bound

  [[nodiscard]] int64_t position() const { return std::max(offset.committed, log_start); }
  [[nodiscard]] std::optional<int64_t> lag() const {
    if (!log_end) return std::nullopt;
    return std::max<int64_t>(0, *log_end - position() - gaps);
  }
};

using warning_sink = std::function<void(const std::string&)>;

// A partition that does not answer gets a warning, and its lag is unknown. Records behind an open transaction
// are counted by offsets, with a warning if it has been open for some seconds.
client::result<std::vector<partition_progress>> measure_progress(const client::cluster& cluster,
                                                                 const client::group_description& group,
                                                                 const warning_sink& warn);

program::json group_as_json(const client::group_description& group,
                            const std::vector<partition_progress>& offsets);

} // namespace pessoa::reports

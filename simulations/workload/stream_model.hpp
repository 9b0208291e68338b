// The stream application of a simulation, and a naive batch computation of the same results.
#pragma once

#include "services/streams/core/plan.hpp"

namespace pessoa::sim {

// The value of an input record is its amount; `tardy` is out of order beyond the grace, the other two within it.
inline const std::vector<std::string> stream_inputs{"events", "clicks", "tardy"};
inline const std::vector<std::string> stream_outputs{"tardy-windows", "tardy-late", "tardy-counts", "sums",
                                                     "sums-of-sums",  "sessions",   "pairs"};
inline const std::vector<std::string> stream_changelogs{"app.windows.changelog",
                                                        "app.join.changelog"}; // compacted early
inline constexpr int64_t stream_grace_ms = 2000;
// The last record of a partition has this key, followed by the partition's number, and this time. It closes all windows.
inline constexpr std::string_view last_stream_key = "last";
inline constexpr int64_t last_stream_time = 100'000'000;

struct stream_record {
  std::string key, value;
  int64_t time = 0;
  friend auto operator<=>(const stream_record&, const stream_record&) = default;
};
// By topic and partition, in the order of their offsets.
using stream_records = std::map<std::string, std::map<int32_t, std::vector<stream_record>>>;
// By topic.
using stream_results = std::map<std::string, std::multiset<stream_record>>;

std::shared_ptr<const streams::plan> stream_plan();
stream_results expected_stream_results(const stream_records& input);

} // namespace pessoa::sim

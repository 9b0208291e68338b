// How many records ranges of offsets have. Only reading tells, so a large range gets an upper bound.
#pragma once

#include "client/scan.hpp"

namespace pessoa::reports {

// Of the records that one count reads from a partition.
inline constexpr size_t counted_partition_bytes_max = 1U << 20U;

struct record_count {
  int64_t records = 0;
  bool is_exact = true; // otherwise at most so many: the rest was counted by offsets
  std::optional<int64_t> first_timestamp_ms = {}; // none: no record was read
};
using record_counts = std::map<client::topic_partition, record_count>;

// Has an entry for each range. A part that cannot be read in time, or at all, is counted by offsets.
// `settings` are those of the reader. Requires: no range reaches beyond a last stable offset.
record_counts count_readable_records(const client::cluster& cluster, const client::partition_ranges& ranges,
                                     std::chrono::milliseconds patience,
                                     const std::map<std::string, std::string>& settings = {});

// The same for ranges that end at high watermarks. The part behind an open transaction is counted by offsets.
record_counts count_records(const client::cluster& cluster, const client::partition_ranges& ranges,
                            const std::map<std::string, std::string>& settings = {});

// "12", or "<=12" for an upper bound.
std::string count_as_text(int64_t records, bool is_exact);
// Explains "<=" below a table that has it.
inline constexpr const char* upper_bound_note = "<= means at most; counted by offsets, which include "
                                                "transaction markers and aborted or compacted records\n";

} // namespace pessoa::reports

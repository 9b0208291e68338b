// The default for repeated rows, for a reader that reads each partition in order.
//
// If the partition still has an earlier record of the row, it had that record when the reader passed, so the row is skipped.
// Otherwise compaction may have been faster than the reader, which then stops. It also stops if it could not use that record.
#pragma once

#include "client/scan.hpp"

namespace pessoa::reports {

// For one thread. It reads a partition once for each snapshot, and keeps 8 bytes for each key until the next one.
class earlier_rows {
public:
  struct use {
    bool is_used = false; // false: the reader drops the record
    size_t digest = 0;    // of the values that it takes, if an earlier record must have had the same
  };
  using use_finder = std::function<client::result<use>(const client::received&)>;

  explicit earlier_rows(client::cluster cluster) : cluster_(std::move(cluster)) {}

  // Reads on without waiting for records. True when passes() will not wait.
  bool is_ready(const client::received& record, const use_finder& find_use);
  // Whether an earlier record of the row had the same use. Requires: the record has the header `again`. Errors: those of a scan.
  client::result<bool> has_used(const client::received& record, const use_finder& find_use);
  // As passes_repeat_policy(). Errors also: those of a scan.
  client::result<bool> passes(const client::received& record, std::string_view setting,
                              const use_finder& find_use);

private:
  struct key_scan {
    std::string snapshot;
    int64_t end = 0, last_skipped = -1;
    std::optional<client::scan> reader = {};
    std::vector<uint64_t> keys = {}; // hashes, with is_used as the lowest bit
    size_t sorted_keys = 0;
    std::optional<client::result<void>> outcome = {};

    void sort_keys();
  };

  key_scan& advance(const client::received& record, bool waits, const use_finder& find_use);
  // True at the scan's end.
  client::result<bool> read(const client::topic_partition& at, key_scan& scan, bool waits,
                            const use_finder& find_use) const;

  client::cluster cluster_;
  std::map<client::topic_partition, key_scan> scans_;
};

} // namespace pessoa::reports

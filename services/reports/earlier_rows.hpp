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
  // How many values the reader takes from a record; 0 if it drops the record.
  using value_counter = std::function<client::result<size_t>(const client::received&)>;

  explicit earlier_rows(client::cluster cluster) : cluster_(std::move(cluster)) {}

  // Reads on without waiting for records. True when passes() will not wait.
  bool is_ready(const client::received& record, const value_counter& count);
  // As passes_repeat_policy(). Errors also: those of a scan.
  client::result<bool> passes(const client::received& record, std::string_view setting,
                              const value_counter& count);

private:
  struct key_scan {
    std::string snapshot;
    int64_t end = 0, last_skipped = -1;
    std::optional<client::scan> reader = {};
    std::vector<uint64_t> keys = {}; // hashes, with the number of values in the lowest byte
    size_t sorted_keys = 0;
    std::optional<client::result<void>> outcome = {};

    void sort_keys();
  };

  key_scan& advance(const client::received& record, bool waits, const value_counter& count);
  // True at the scan's end.
  client::result<bool> read(const client::topic_partition& at, key_scan& scan, bool waits,
                            const value_counter& count) const;

  client::cluster cluster_;
  std::map<client::topic_partition, key_scan> scans_;
};

} // namespace pessoa::reports

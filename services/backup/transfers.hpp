// Copies several partitions at a time, each on a thread, within a bound on memory, and shows their progress.
#pragma once

#include "services/backup/report.hpp"

#include <atomic>
#include <functional>

namespace pessoa::backup {

struct transfer_totals {
  std::atomic<uint64_t> copied{0}; // bytes that went over the network
  std::atomic<uint64_t> done{0};   // of the transfers' `bytes`
  std::atomic<bool> failed{false};
};

// Of one transfer, for its thread.
class transfer_progress {
public:
  transfer_progress(transfer_totals& totals, uint64_t bytes) : totals_(totals), bytes_(bytes) {}

  // The transfer has copied so many more bytes, and `done` of `all` its units are finished. Error: shutting_down, once
  // another transfer has failed.
  result<void> advance(uint64_t copied, int64_t done, int64_t all);

private:
  transfer_totals& totals_;
  uint64_t bytes_;
  uint64_t done_ = 0;
};

struct transfer {
  uint64_t bytes = 0;          // its part of the progress bar
  int64_t batch_bytes_max = 0; // its memory depends on it
  std::function<client::result<void>(transfer_progress&)> run;
};

// Returns when all have ended, with the first error. `activity` is the word before the progress bar.
client::result<void> run_transfers(const std::vector<transfer>& transfers, const std::string& activity,
                                   transfer_report& report);

} // namespace pessoa::backup

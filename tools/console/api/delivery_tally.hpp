// The counters of the sample load.
#pragma once

#include "pessoa/record.hpp"
#include "services/program/json.hpp"

#include <chrono>

namespace pessoa::console {

// Which records were acknowledged, and how often each was read. Record N goes to partition N % partition_count.
class delivery_tally {
public:
  static constexpr int32_t partition_count = 3;

  void on_acknowledged(size_t number, int64_t offset) {
    auto& partition = partitions_.at(number % partition_count);
    const auto now = clock::now();
    if (partition.acknowledged_at)
      longest_pause_ = std::max(longest_pause_, now - *partition.acknowledged_at);
    partition.acknowledged_at = now;
    entry_of(number).offset = offset;
  }
  void on_failed() { ++failed_; }
  void on_read(const client::received& record, std::optional<size_t> number) {
    if (record.partition < partition_count)
      partitions_.at(static_cast<size_t>(record.partition)).read_end = record.offset + 1;
    if (number) ++entry_of(*number).reads;
  }
  void forget_reads() {
    for (auto& each : entries_)
      each.reads = 0;
    for (auto& partition : partitions_)
      partition.read_end = 0;
  }
  void on_all_read() {
    for (auto& partition : partitions_)
      partition.read_end = INT64_MAX;
  }

  [[nodiscard]] program::json counters() const {
    uint64_t acknowledged = 0, read = 0, lost = 0, doubled = 0;
    for (size_t number = 0; number < entries_.size(); ++number) {
      const auto [offset, reads] = entries_[number];
      acknowledged += offset >= 0 ? 1 : 0;
      read += reads > 0 ? 1 : 0;
      doubled += reads > 1 ? reads - 1 : 0;
      lost += offset >= 0 && reads == 0 && offset < partitions_.at(number % partition_count).read_end ? 1 : 0;
    }
    return {
        {"acknowledged", acknowledged},
        {"read", read},
        {"lost", lost},
        {"doubled", doubled},
        {"failed", failed_},
        {"longestPauseMs", std::chrono::duration_cast<std::chrono::milliseconds>(longest_pause_).count()}};
  }

private:
  using clock = std::chrono::steady_clock;
  struct entry {
    int64_t offset = -1; // -1: not acknowledged
    uint32_t reads = 0;
  };
  struct partition_state {
    int64_t read_end = 0;
    std::optional<clock::time_point> acknowledged_at;
  };
  entry& entry_of(size_t number) {
    if (number >= entries_.size()) entries_.resize(number + 1);
    return entries_[number];
  }

  std::vector<entry> entries_;
  std::array<partition_state, partition_count> partitions_;
  clock::duration longest_pause_{};
  uint64_t failed_ = 0;
};

} // namespace pessoa::console

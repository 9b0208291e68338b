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

  void on_sent(size_t number) {
    auto& partition = partitions_.at(number % partition_count);
    if (!partition.waits_since) partition.waits_since = clock::now();
    partition.last_sent = number;
  }
  void on_acknowledged(size_t number, int64_t offset) {
    auto& partition = partitions_.at(number % partition_count);
    longest_pause_ = longest_pause();
    partition.waits_since = number == partition.last_sent ? std::nullopt : std::optional{clock::now()};
    entry_of(number).offset = offset;
  }
  void on_all_answered() {
    longest_pause_ = longest_pause();
    for (auto& partition : partitions_)
      partition.waits_since.reset();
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
        {"longestPauseMs", std::chrono::duration_cast<std::chrono::milliseconds>(longest_pause()).count()}};
  }

private:
  using clock = std::chrono::steady_clock;
  struct entry {
    int64_t offset = -1; // -1: not acknowledged
    uint32_t reads = 0;
  };
  struct partition_state {
    int64_t read_end = 0;
    size_t last_sent = 0;
    std::optional<clock::time_point> waits_since; // for an acknowledgement
  };
  // A pause counts before it has ended.
  [[nodiscard]] clock::duration longest_pause() const {
    auto longest = longest_pause_;
    for (const auto& partition : partitions_)
      if (partition.waits_since) longest = std::max(longest, clock::now() - *partition.waits_since);
    return longest;
  }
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

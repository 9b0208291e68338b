// A producer that writes steadily to every partition of a topic and knows of each record when it was sent and acknowledged, and
// the judge that reads everything back: what was acknowledged is there once, at its offset.
#pragma once

#include "bench/support/failover_producer.hpp"

#include <pessoa/cluster.hpp>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace pessoa::bench {

struct verdict {
  uint64_t sent = 0, acknowledged = 0, read = 0;
  uint64_t lost = 0;       // acknowledged, and not at its offset
  uint64_t doubled = 0;    // there more than once
  uint64_t disordered = 0; // before a record that was sent earlier
};

class failover_witness {
public:
  // Sends a record to each partition every `interval_seconds`, with acks=all. Requires: the topic is there.
  failover_witness(const client::cluster& cluster, std::unique_ptr<failover_producer> producer,
                   std::string topic, int partitions, double interval_seconds);
  ~failover_witness();
  failover_witness(const failover_witness&) = delete;
  failover_witness& operator=(const failover_witness&) = delete;

  // From now on records count as sent after the blow.
  void mark_blow();
  // When the first record that was sent to the partition after the blow was acknowledged, as now_seconds(). Nothing when that
  // does not happen within `patience` seconds, or when the producer failed: see trouble().
  std::optional<double> acknowledged_after_blow(int partition, double patience);
  // The longest time without an acknowledgement in any one partition, since the last call.
  double longest_gap();
  // Why a record was not delivered; empty when none failed.
  [[nodiscard]] std::string trouble() const;

  // Ends the producer, waits for its answers, and reads the topic from start to end.
  verdict judge();

private:
  struct partition_state {
    std::vector<int64_t> offsets; // by the record's number; -1: not acknowledged
    double last = 0;              // acknowledgement
    double gap = 0;
    std::optional<double> after_blow;
  };
  void send_steadily();
  void answered(int partition, size_t number, double sent, const client::result<int64_t>& stored);

  client::cluster cluster_;
  std::unique_ptr<failover_producer> producer_;
  std::string topic_;
  double interval_;
  mutable std::mutex guard_;
  std::condition_variable changed_;
  std::vector<partition_state> partitions_;
  double blow_ = 0;
  std::string trouble_;
  std::atomic<bool> ending_{false};
  std::thread sender_; // last: it uses the others
};

} // namespace pessoa::bench

// The load that `floor` and `steady_client` share: a producer with one request in flight, and a consumer, on one thread.
//
// Records are due at a fixed rate, and those that become due during a request share the next one. A record's latency runs
// from when it was due until the consumer has it, so a stall counts for every record that it delays.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace pessoa::bench {

constexpr int64_t request_records_max = 900; // of 1 KB each, which stays below Kafka's limit for a batch

struct load_options {
  double rate = 10'000;
  int64_t records = 30'000;
  // A record is due 1/rate seconds after the previous one has arrived, so no two share a commit, however slow the server.
  bool lone = false;

  [[nodiscard]] bool valid() const { return rate >= 1 && records >= 1; }
};

// A protocol over two sockets. The receiving functions read once, from a readable socket. All functions throw on failure.
class load_client {
public:
  virtual ~load_client() = default;

  [[nodiscard]] virtual int producer_socket() const = 0;
  [[nodiscard]] virtual int consumer_socket() const = 0;
  virtual void produce(int64_t records) = 0;
  // Returns whether the request in flight is acknowledged now.
  virtual bool receive_acknowledgement() = 0;
  // Returns the number of new records.
  virtual int64_t receive_records() = 0;
};

struct load_result {
  std::vector<double> latencies_ms;
  int64_t requests = 0;

  [[nodiscard]] std::string json_members() const;
};

// Returns when all records are acknowledged and consumed. Throws if the server is silent for 30 seconds.
load_result run_load(load_client& client, const load_options& options);

} // namespace pessoa::bench

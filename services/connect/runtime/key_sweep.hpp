// Finds the keys of a topic that were not written or marked since a moment: see sweep_step.
//
// Keys are kept as hashes of 64 bits. So the topic is read once to find the unmarked ones, and once more for their tombstones.
#pragma once

#include "client/worker/topic_access.hpp"
#include "pessoa/connect/connector.hpp"

#include <array>
#include <unordered_set>

namespace pessoa::connect {

class key_sweep {
public:
  key_sweep(client::cluster_access& cluster, std::string topic)
      : cluster_(cluster), topic_(std::move(topic)) {}
  key_sweep(const key_sweep&) = delete;
  key_sweep& operator=(const key_sweep&) = delete;

  void mark(const source_record& written);
  [[nodiscard]] bool is_marking(const std::string& topic) const { return topic == topic_ && !running_; }
  // Requires: is_marking(), and the records from before the first mark are committed.
  void start(const sweep_step& step);
  // Adds tombstones, which must be written before any other record. When it has ended: the number of unmarked keys.
  std::optional<result<uint64_t>> poll(source_batch& tombstones);

private:
  using hash = uint64_t;
  client::routine<uint64_t> run(sweep_step step);
  [[nodiscard]] bool is_marked(hash key) const;
  void note_record(const client::received& record, const sweep_step& step);
  void add_tombstone(const client::received& record, const sweep_step& step);

  client::cluster_access& cluster_;
  std::string topic_;
  std::array<std::vector<hash>, 256> marks_; // by their lowest byte, so that sorting takes many short steps
  std::unordered_set<hash> late_marks_;      // since the start
  std::unordered_set<hash> unmarked_;        // of one partition
  source_batch tombstones_;
  std::optional<client::routine<uint64_t>> running_;
};

} // namespace pessoa::connect

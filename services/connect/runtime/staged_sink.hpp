// A sink that stages the batches of all partitions of a topic, and stores them with one commit.
//
// One worker has all its partitions. write() need not be durable, and the group's offsets follow the commits. After an error of
// write() or commit(), the topic is opened again.
#pragma once

#include "services/connect/runtime/record_conversion.hpp"

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace pessoa::connect {

// For each record of a batch; see key_and_value::written_as.
using record_writers = std::vector<const types::record_description*>;

// A second base class of such a sink. Its open() returns the staged offset, or none to begin at the oldest record.
class staged_sink {
public:
  virtual ~staged_sink() = default;
  [[nodiscard]] virtual std::chrono::milliseconds commit_interval() const = 0;
  // Before its partitions are opened; drops what is staged. `memory_bytes` is for all topics together.
  virtual result<void> open_topic(const client::topic_info& topic, size_t memory_bytes) = 0;
  // Before each write().
  virtual void note_writers(record_writers writers) = 0;
  // Makes all staged batches durable, or none. It is called in each interval, also if nothing is staged.
  virtual result<void> commit(const std::string& topic) = 0;
  // Whether any worker has stored these partitions up to these offsets. The topic need not be open.
  virtual result<bool> has_committed(const std::string& topic, const std::map<int32_t, int64_t>& ends) = 0;
  // Drops what is staged.
  virtual void close_topic(const std::string& topic) = 0;
};

} // namespace pessoa::connect

// Writes numbered records to a development cluster, reads them back, and counts what was lost or doubled.
//
// While it runs, a record is lost if the reader passes its acknowledged offset without finding it. When it is stopped,
// the topic is read once more, which also finds records that vanished after they were read.
#pragma once

#include "pessoa/client.hpp"
#include "services/program/json.hpp"

#include <mutex>
#include <thread>

namespace pessoa::console {

// Thread-safe.
class sample_load {
public:
  static constexpr const char* topic = "console-sample-load";

  // Creates the topic if need be, and sets the counters to zero. Does nothing while a load runs.
  client::result<void> start(const client::cluster& cluster);
  // Returns at once; the state goes from "verifying" to "stopped".
  void stop();
  [[nodiscard]] program::json status() const;

private:
  class run;
  mutable std::mutex mutex_;
  std::shared_ptr<run> current_;
  std::jthread thread_;
};

} // namespace pessoa::console

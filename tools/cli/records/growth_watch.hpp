// How many partitions some topics have by now, asked again and again on a thread of its own.
#pragma once

#include "pessoa/cluster.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace pessoa::cli {

class growth_watch {
public:
  growth_watch(client::cluster cluster, std::vector<std::string> topics);
  growth_watch(const growth_watch&) = delete;
  growth_watch& operator=(const growth_watch&) = delete;
  ~growth_watch() { stop(); }

  // Of the topic with this index; 0: not known yet.
  [[nodiscard]] size_t partitions(size_t topic) const { return partitions_[topic].load(); }
  // Ends the connection, also for its other users, because a request in flight may take long.
  void stop();

private:
  void run(const std::vector<std::string>& topics);

  client::cluster cluster_;
  std::vector<std::atomic<size_t>> partitions_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false; // under mutex_
  std::thread thread_;
};

} // namespace pessoa::cli

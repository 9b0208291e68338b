// Asks the cluster again and again on a thread of its own, because an answer may take long and reading must go on.
#pragma once

#include "pessoa/cluster.hpp"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace pessoa::cli {

class periodic_request {
public:
  // Calls `ask` after each interval.
  periodic_request(client::cluster cluster, std::chrono::milliseconds interval,
                   std::function<void(const client::cluster&)> ask);
  periodic_request(const periodic_request&) = delete;
  periodic_request& operator=(const periodic_request&) = delete;
  // Ends the connection, also for its other users, because a request in flight may take long.
  ~periodic_request();

private:
  client::cluster cluster_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false; // under mutex_
  std::thread thread_;
};

} // namespace pessoa::cli

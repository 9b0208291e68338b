// Connects to the first bootstrap address that answers. cluster::connect() tries them in turn, so it waits for a node that hangs.
#pragma once

#include "pessoa/cluster.hpp"

#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::status {

// The node or the cluster has not answered, or not before the connection was closed.
bool is_silence(const client::error& why);

// Gives up at the deadline. Errors: those of cluster::connect().
client::result<client::cluster> connect_until(client::settings settings, const std::string& address,
                                              std::chrono::steady_clock::time_point deadline);

// Its destructor waits for the attempts that have lost, which end at the deadline.
class connection_race {
public:
  connection_race(client::settings settings, std::chrono::steady_clock::time_point deadline);

  // Each address gets a short head start on the next. Call it once. Errors: a refusal if there was one; else disconnected,
  // with the causes in its message.
  client::result<client::cluster> run();

private:
  void attempt(const std::string& address);

  const client::settings settings_;
  const std::chrono::steady_clock::time_point deadline_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<client::cluster> winner_;
  std::vector<client::error> failures_;
  std::vector<std::future<void>> attempts_; // ends first: they use the other members
};

} // namespace pessoa::status

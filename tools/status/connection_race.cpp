#include "tools/status/connection_race.hpp"

#include "schema/base/text.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace pessoa::status {

bool is_silence(const client::error& why) {
  return why.code == ec::disconnected || why.code == ec::timed_out || why.code == ec::shutting_down;
}

client::result<client::cluster> connect_until(client::settings settings, const std::string& address,
                                              std::chrono::steady_clock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  const auto limit = std::to_string(std::max<int64_t>(1, left.count()));
  PESSOA_CHECK(settings.set_all({{"bootstrap.servers", address},
                                 {"bootstrap.wait.ms", "0"},
                                 {"socket.connection.setup.timeout.ms", limit},
                                 {"default.api.timeout.ms", limit}}));
  return client::cluster::connect(settings);
}

connection_race::connection_race(client::settings settings, std::chrono::steady_clock::time_point deadline)
    : settings_(std::move(settings)), deadline_(deadline) {}

void connection_race::attempt(const std::string& address) {
  const auto connected = connect_until(settings_, address, deadline_);
  const std::lock_guard lock{mutex_};
  if (!connected)
    failures_.push_back(connected.error());
  else if (!winner_)
    winner_ = *connected;
  changed_.notify_all();
}

client::result<client::cluster> connection_race::run() {
  constexpr std::chrono::milliseconds head_start{100};
  const auto is_decided = [this] { return winner_ || failures_.size() == attempts_.size(); };
  std::unique_lock lock{mutex_};
  for (const auto& address : split_at(settings_.get("bootstrap.servers").value(), ',')) {
    attempts_.push_back(std::async(std::launch::async, [this, address] { attempt(address); }));
    changed_.wait_for(lock, head_start, is_decided);
    if (winner_) break;
  }
  changed_.wait(lock, is_decided);
  if (winner_) return *winner_;
  std::vector<std::string> causes;
  for (const auto& failure : failures_) {
    if (!is_silence(failure)) return failure;
    causes.push_back(failure.message);
  }
  return client::error{ec::disconnected, program::join(causes, "; ")};
}

} // namespace pessoa::status

// A writer that deletes all but its newest records again and again, as a stream application does with its own topics.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// Requires: the process has ended before this goes.
class trimmed_log {
public:
  static constexpr const char* topic = "b1"; // partition 0; retention leaves it alone

  explicit trimmed_log(client_process& in) : process_(in) {}
  trimmed_log(const trimmed_log&) = delete;
  trimmed_log& operator=(const trimmed_log&) = delete;
  ~trimmed_log();

  void start(); // inside the loop
  void stop() { stopped_ = true; }

  [[nodiscard]] const std::map<int64_t, std::string>& acknowledged() const { return acknowledged_; }
  // The highest offset that DeleteRecords was sent with.
  [[nodiscard]] int64_t deletions_asked() const { return deletions_asked_; }

private:
  void write();
  void trim();

  client_process& process_;
  std::shared_ptr<client::producer_engine> producer_;
  std::map<int64_t, std::string> acknowledged_;
  int64_t sent_ = 0, deletions_asked_ = 0;
  bool stopped_ = false;
};

} // namespace pessoa::sim

// Clients that take, renew and watch leases: a few keys of a topic with index.keys and a short retention. Their records have any
// timestamp. Seeds draw whether the topic is also compacted, and whether its retention is raised and lowered again and again.
// Before the first raise the clients pause, so that records expire which no lookup has met.
#pragma once

#include "simulations/workload/key_clients.hpp"
#include "simulations/workload/lease_operations.hpp"

namespace pessoa::sim {

class lease_clients {
public:
  static constexpr const char* topic = "leases";

  explicit lease_clients(world& of);

  // Changes the settings that were drawn for the topic.
  void adjust_topic(std::map<std::string, std::string>& settings) const;
  void start(int32_t clients, const key_clients::process_maker& add_process);
  // Each client then reads until it has an answer.
  void stop() { stopped_ = true; }
  [[nodiscard]] std::optional<std::string> open() const;
  // Judges all keys. Requires: the processes have ended.
  void end();
  [[nodiscard]] uint64_t acknowledged() const { return acknowledged_; }

private:
  struct holder {
    client_process* in;
    std::shared_ptr<client::key_calls> calls = nullptr;
    bool is_done = false;
  };

  [[nodiscard]] random_source& random() const { return world_.random().workload; }
  lease_operations::moment next_moment() { return {++moment_, world_.now() / millisecond}; }
  void watch_clocks();
  void pause_and_raise(client_process& in);
  void change_retention(client_process& in, bool raises);
  void go_on(holder& who);
  void get(holder& who, const std::string& key);
  void read_history(holder& who, const std::string& key);
  void append(holder& who, const std::string& key, int64_t expected);

  world& world_;
  const bool is_compacted_, changes_retention_;
  std::map<std::string, lease_operations> keys_;
  std::deque<holder> holders_;
  int64_t lead_ms_min_ = INT64_MAX, lead_ms_max_ = INT64_MIN; // of any node's clock over the world's, so far
  int64_t moment_ = 0;
  uint64_t acknowledged_ = 0;
  int64_t raised_ms_ = lease_operations::never; // when the first raise was sent
  bool stopped_ = false, is_paused_ = false;
};

} // namespace pessoa::sim

// A writer of jobs with due times, and a worker that accepts them all and often crashes.
#pragma once

#include "client/rpc/producer_engine.hpp"
#include "client/rpc/queue_engine.hpp"
#include "simulations/workload/worker_hosts.hpp"
#include "simulations/world/client_process.hpp"

#include <deque>

namespace pessoa::sim {

class timed_jobs {
public:
  static constexpr const char* topic = "timers";
  static constexpr const char* check = "jobs_keep_their_time";
  static constexpr const char* about =
      "every timed job is delivered, none early, and none again after its acceptance was confirmed";

  // `writer` belongs to the caller, who ends it before this goes.
  timed_jobs(world& of, client_process& writer, client_settings_source settings);
  timed_jobs(const timed_jobs&) = delete;
  timed_jobs& operator=(const timed_jobs&) = delete;
  ~timed_jobs();

  static void adjust_topic(std::map<std::string, std::string>& settings);
  void stop() { stopped_at_ = world_.now(); }
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] uint64_t accepted() const { return accepted_; }

private:
  struct job {
    timestamp due = no_timestamp;
    bool is_acknowledged = false, has_been_due = false, is_delivered = false;
    std::optional<world_time> confirmed_at = {};
  };

  [[nodiscard]] random_source& random() const { return world_.random().workload; }
  void later(world_time span, std::function<void()> work);
  void watch_clocks();
  void note_due_jobs();

  void create_queue();
  void start_writer();
  void write();

  void replace_worker();
  void end_worker();
  void start_engine();
  void poll();
  void take(const client::job_ptr& delivered);

  world& world_;
  client_process& writer_;
  const client_settings_source settings_;
  machine& worker_machine_;
  const timestamp began_; // by the clocks that nobody has changed
  const world_time began_at_;
  std::shared_ptr<client::producer_engine> producer_;
  std::unique_ptr<client_process> worker_;
  std::shared_ptr<client::queue_engine> engine_;
  world_time worker_began_at_ = 0;
  std::map<std::string, job> jobs_; // by value
  std::multimap<timestamp, job*> not_due_;
  size_t unanswered_ = 0;
  std::optional<world_time> stopped_at_;
  uint64_t accepted_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim

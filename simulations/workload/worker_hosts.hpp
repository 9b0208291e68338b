// Real workers of streams or connectors, each with a machine and a disk. They are killed, stopped, paused and wiped.
#pragma once

#include "simulations/disk/sim_disk.hpp"
#include "simulations/world/client_process.hpp"

#include <list>

namespace pessoa::sim {

// The client settings for a process of this name.
using client_settings_source = std::function<std::map<std::string, std::string>(const std::string& name)>;

class hosted_worker {
public:
  virtual ~hosted_worker() = default;
  // The outcome, when it has ended.
  virtual std::optional<client::result<void>> step() = 0;
  virtual void stop() = 0;
};

struct worker_kind {
  std::string name;    // "stream worker"
  std::string network; // "10.0.7."
  const char* checker; // that fails when a worker ends with an error
  std::function<std::unique_ptr<hosted_worker>(client_process&, sim_disk&,
                                               std::function<void(const std::string&)> log)>
      launch;
};

class worker_hosts {
public:
  // The directory that a wipe removes.
  static constexpr const char* state_dir = "/state";
  // Longer than a run, so that a takeover cannot wait for it.
  static constexpr world_time transaction_timeout = 600 * second;

  worker_hosts(world& of, client_settings_source settings, int32_t count, worker_kind kind);
  ~worker_hosts();

  // No worker is disturbed any more.
  void calm() { calm_ = true; }
  // All stop in order, for good.
  void stop();
  [[nodiscard]] bool stopped() const;

private:
  struct host {
    host(world& of, std::string called, machine& at)
        : name(std::move(called)), on(at), disk(of.random().disk) {}
    std::string name;
    machine& on;
    sim_disk disk;
    std::unique_ptr<client_process> process;
    std::unique_ptr<hosted_worker> worker;
    bool has_ended = false;
  };

  void supervise(host& at);
  void start(host& at);
  void step(host& at);
  void end(host& at, crash_kind how);
  void disturb();
  void later(world_time span, std::function<void()> work);

  world& world_;
  client_settings_source settings_;
  worker_kind kind_;
  std::list<host> hosts_;
  bool calm_ = false, stopping_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim

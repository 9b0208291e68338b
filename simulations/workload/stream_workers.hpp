// The real workers of the stream application, each with a machine and a disk. They are killed, stopped, paused and wiped.
#pragma once

#include "simulations/disk/sim_disk.hpp"
#include "simulations/world/client_process.hpp"
#include "streams/worker/worker.hpp"

#include <list>

namespace pessoa::sim {

// The client settings for a process of this name.
using client_settings_source = std::function<std::map<std::string, std::string>(const std::string& name)>;

class stream_workers {
public:
  static constexpr const char* keep_running = "stream_workers_keep_running";
  static constexpr const char* keep_running_about =
      "no failure of a node or of another worker stops a stream worker";

  // `backlog`: the input is complete. Workers then take it slowly, and may become idle.
  stream_workers(world& of, client_settings_source settings, int32_t count, bool backlog);
  ~stream_workers();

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
    std::unique_ptr<streams::worker> worker;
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
  bool backlog_;
  std::shared_ptr<const streams::plan> plan_;
  std::list<host> hosts_;
  bool calm_ = false, stopping_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

} // namespace pessoa::sim

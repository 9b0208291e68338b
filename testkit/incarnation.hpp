// One run of a program, from its start to its end or death: a process of the world, and the client's runtime for its threads.
//
// A thread that would block is parked with a condition and a deadline. When one of them holds, resuming it becomes an item
// of the process, which the world draws like any other.
#pragma once

#include "client/runtime.hpp"
#include "services/streams/simulated_host.hpp"
#include "simulations/world/program.hpp"
#include "testkit/scheduler.hpp"
#include "testkit/turn_thread.hpp"

#include <atomic>
#include <list>

namespace pessoa::testkit {

class incarnation final : public client::runtime, public streams::simulated_host, private clock {
public:
  // `name`: "program shop". `disk` outlives the call of shut_down().
  incarnation(scheduler& in, sim::machine& on, sim::sim_disk& disk, std::string name);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& address() const { return machine_.address(); }
  [[nodiscard]] sim::process& process() { return *process_; }

  // Starts the first thread. `ended` is called on the test's thread when that has ended.
  void start(std::function<void()> body, std::function<void()> ended);
  [[nodiscard]] std::stop_source& stop_source() { return stop_; }
  // Between two steps of the world.
  void wake_due_threads();
  // Nothing of it runs any more. Its threads stay parked, because their destructors would flush and commit.
  void halt();
  // At the world's end: closes its connections, and lets its threads run out. False: one had to be abandoned.
  bool shut_down();
  // Of the caller, to whichever program it belongs: it must not wait.
  [[nodiscard]] bool in_callback() const;

  // -- client::runtime ---
  std::unique_ptr<network> make_network() override;
  clock& time() override { return *this; }
  random_source& random() override { return scheduler_.world().random().process; }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& signal,
            const std::function<bool()>& condition, std::optional<duration> limit) override;
  void sleep_for(duration time) override;
  void run_on(io_loop& loop, std::function<void()> task) override;
  bool on_loop(std::thread::id loop_thread) const override;
  std::unique_ptr<client::spawned_thread> spawn(std::function<void()> body) override;
  bool is_simulated() const override { return true; }
  client::result<void> begin_call() override;
  bool is_reachable() const override;
  void at_shutdown(std::function<void()> close) override { closers_.push_back(std::move(close)); }
  void on_fatal(const std::string& what) override;

  // -- streams::simulated_host ---
  persistence::storage_env& disk() override { return disk_; }
  void log(const std::string& line) override { scheduler_.world().say(name_ + ": " + line); }

private:
  enum class phase : uint8_t { running, halted, shutting_down, over };
  struct program_thread;
  class thread_handle;
  struct threaded_process final : sim::program {
    using sim::program::add_io;
    using sim::program::program;
    using sim::program::shared_loop;
  };

  instant now() const override { return phase_ == phase::over ? instant{} : machine_.now() + skipped_; }
  timestamp wall() const override { return phase_ == phase::over ? no_timestamp : machine_.wall(); }

  std::shared_ptr<program_thread> add_thread(std::function<void()> body);
  void run_body(const std::function<void()>& body);
  void resume(program_thread& thread);
  // Blocks the caller, to whichever program it belongs. `condition` may be null.
  void block(const std::function<bool()>* condition, std::optional<duration> limit);
  void run_world_for_test(const std::function<bool()>* condition, std::optional<duration> limit);
  // The one whose callback runs; else this.
  incarnation& acting();
  void drain_loop();

  static thread_local program_thread* calling_thread;

  scheduler& scheduler_; // like machine and disk, it is gone when this is over
  sim::machine& machine_;
  persistence::storage_env& disk_;
  const std::string name_;
  std::unique_ptr<threaded_process> process_;
  std::list<std::shared_ptr<program_thread>> threads_; // that have not ended
  std::vector<std::function<void()>> closers_;
  std::stop_source stop_;
  std::atomic<phase> phase_{phase::running};
  duration skipped_{}; // the world stands still during the shutdown, so waits move this clock
};

} // namespace pessoa::testkit

// The runtime outside of tests: the system's sockets, clock and threads.
#include "client/runtime.hpp"
#include "schema/base/printable.hpp"
#include "schema/seams/io_loop.hpp"
#include "schema/seams/seams_posix.hpp"

namespace pessoa::client {

namespace {

class posix_thread final : public spawned_thread {
public:
  explicit posix_thread(std::function<void()> body) : thread_(std::move(body)) {}
  ~posix_thread() override {
    if (thread_.joinable()) thread_.detach();
  }
  void join() override { thread_.join(); }

private:
  std::thread thread_;
};

class posix_runtime final : public runtime {
public:
  std::unique_ptr<network> make_network() override { return make_system_network(); }
  clock& time() override { return *clock_; }
  random_source& random() override { return *random_; }

  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& signal,
            const std::function<bool()>& condition, std::optional<duration> limit) override {
    if (limit)
      signal.wait_for(lock, *limit, std::cref(condition));
    else
      signal.wait(lock, std::cref(condition));
  }
  void sleep_for(duration time) override { std::this_thread::sleep_for(time); }
  void run_on(io_loop& loop, std::function<void()> task) override { pessoa::run_on(loop, std::move(task)); }
  bool on_loop(std::thread::id loop_thread) const override {
    return std::this_thread::get_id() == loop_thread;
  }
  std::unique_ptr<spawned_thread> spawn(std::function<void()> body) override {
    return std::make_unique<posix_thread>(std::move(body));
  }
  void log_warning(const std::string& message) override { print_to_stderr("pessoa: warning: " + message); }

private:
  std::unique_ptr<clock> clock_ = make_system_clock();
  std::unique_ptr<random_source> random_ = make_system_random();
};

thread_local runtime* runtime_of_thread = nullptr;

} // namespace

// Never destroyed: handles in static storage use it until the process ends.
runtime& system_runtime() {
  static const auto* only = new std::shared_ptr<runtime>{std::make_shared<posix_runtime>()};
  return **only;
}

runtime& current_runtime() { return runtime_of_thread != nullptr ? *runtime_of_thread : system_runtime(); }

void set_current_runtime(runtime* of_this_thread) { runtime_of_thread = of_this_thread; }

} // namespace pessoa::client

// Runs the simulator's world on the test's thread, and keeps the first failure until the test can be told.
#pragma once

#include "pessoa/testkit/world.hpp"
#include "simulations/world/world.hpp"
#include "testkit/seed_series.hpp"

#include <exception>
#include <thread>

namespace pessoa::testkit {

class incarnation;

// Far beyond any test, and far from an overflow.
inline constexpr duration time_max = std::chrono::hours{24 * 3650};

class scheduler {
public:
  explicit scheduler(const world_options& options);

  [[nodiscard]] sim::world& world() { return world_; }
  // From now on the test's time counts.
  void begin() { began_ = world_.now(); }
  [[nodiscard]] sim::world_time began() const { return began_; }
  [[nodiscard]] sim::world_time after(duration span) const {
    return world_.now() + std::clamp(span, duration::zero(), time_max).count();
  }

  // -- running ---
  // Keeps it until the world's end: a thread of it may be parked.
  void add(std::shared_ptr<incarnation> process);
  void remove_from_running(const incarnation& process);
  [[nodiscard]] const std::vector<std::shared_ptr<incarnation>>& incarnations() const { return all_; }
  // Requires: is_test_code(). Until `done`, which must not run the world itself, or until `limit`. Does not throw.
  void run(const std::function<bool()>& done, sim::world_time limit);
  // The caller is the test itself: no program, no callback.
  [[nodiscard]] bool is_test_code() const { return std::this_thread::get_id() == test_thread_ && !stepping_; }
  // Marks the test's thread as inside a step for as long as it lives.
  [[nodiscard]] auto stepping() {
    return kj::defer([this, before = std::exchange(stepping_, true)] { stepping_ = before; });
  }
  // How often threads of programs have run.
  [[nodiscard]] uint64_t turns() const { return turns_; }
  void count_turn() { ++turns_; }

  // -- failures ---
  void fail(std::exception_ptr what);
  void fail(const std::string& why);
  [[nodiscard]] bool has_failure() const { return failure_ != nullptr; }
  void throw_failure();
  [[nodiscard]] std::chrono::milliseconds yield_timeout() const { return yield_timeout_; }
  // A thread that does not yield cannot be stopped, and uses the test's variables: only the process can end.
  [[noreturn]] void abort_stuck(const std::string& name);
  // The seed, the story, and how to run it again.
  [[nodiscard]] std::string report();

  void record(const std::string& by, deed::kind what, uint64_t detail);
  [[nodiscard]] bool repeats() const { return repeat_.repeats(); }
  // From now on nothing is a failure or a deed.
  void close() { closed_ = true; }

private:
  sim::world world_;
  repeat_check repeat_;
  const std::chrono::milliseconds yield_timeout_;
  const std::thread::id test_thread_ = std::this_thread::get_id();
  std::vector<std::shared_ptr<incarnation>> all_;
  std::vector<incarnation*> running_;
  std::exception_ptr failure_;
  sim::world_time began_ = 0;
  uint64_t turns_ = 0;
  bool stepping_ = false, closed_ = false;
};

} // namespace pessoa::testkit

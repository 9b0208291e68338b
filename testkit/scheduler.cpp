#include "testkit/scheduler.hpp"

#include "schema/base/joined.hpp"
#include "testkit/incarnation.hpp"
#include "testkit/story_lines.hpp"

#include <cstdlib>
#include <iostream>

namespace pessoa::testkit {

scheduler::scheduler(const world_options& options)
    : world_(options.seed.value()), repeat_(options.seed), yield_timeout_(options.yield_timeout) {
  if (!repeat_.active()) return;
  world_.net().written = [this](const std::string& from, byte_view data) {
    for (auto* process : running_)
      if (process->address() == from) record(process->name(), deed::kind::sends, crc32c(data));
  };
}

void scheduler::add(std::shared_ptr<incarnation> process) {
  running_.push_back(process.get());
  all_.push_back(std::move(process));
}

void scheduler::remove_from_running(const incarnation& process) { std::erase(running_, &process); }

void scheduler::run(const std::function<bool()>& done, sim::world_time limit) {
  const auto inside = stepping();
  const std::function<bool()> between_steps = [&] {
    for (auto* process : running_)
      process->wake_due_threads();
    return done();
  };
  for (;;) {
    try {
      world_.run_while_not(between_steps, limit);
      return;
    } catch (...) {
      world_.say("a callback throws");
      fail(std::current_exception());
    }
  }
}

void scheduler::fail(std::exception_ptr what) {
  if (!failure_ && !closed_) failure_ = std::move(what);
}

void scheduler::fail(const std::string& why) {
  fail(std::make_exception_ptr(failure{joined("at ", seconds_text(world_.now() - began_), " s: ", why)}));
}

void scheduler::throw_failure() {
  if (failure_) std::rethrow_exception(std::exchange(failure_, nullptr));
}

void scheduler::abort_stuck(const std::string& name) {
  std::cerr << report() << "pessoa::testkit: " << name << " has not yielded for "
            << std::chrono::duration<double>{yield_timeout_}.count()
            << " s of real time, and cannot be stopped.\n"
               "  It loops without a call of the client, or waits for a real lock, thread, socket or clock.\n"
               "  Use pessoa::sleep_for and pessoa::thread, and hold no lock across a call of the client. If "
               "it only\n"
               "  computes for long, raise yield_timeout of the world.\n";
  std::abort();
}

std::string scheduler::report() {
  return joined("\nthe story of seed ", world_.seed(), ", in virtual seconds:\n",
                story_text(world_.story(), began_), "to run this seed alone: PESSOA_SEED=", world_.seed(),
                "\n");
}

void scheduler::record(const std::string& by, deed::kind what, uint64_t detail) {
  if (!repeat_.active() || closed_) return;
  if (const auto difference = repeat_.add({world_.now(), by, what, detail}))
    fail(joined(
        "the test is not deterministic: in the second run of seed ", world_.seed(), ", ", *difference,
        ". Look for std::random_device, a real clock, an order by address, or state that is left from the "
        "first run"));
}

} // namespace pessoa::testkit

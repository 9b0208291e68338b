#include "testkit/incarnation.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::testkit {

namespace {

// Without a cost, a loop around poll(0ms) would stop time.
constexpr duration call_cost = std::chrono::microseconds{10};
// Of a wait of the test's own thread that has no limit.
constexpr duration test_wait_max = std::chrono::hours{1};
// A program that takes more turns to notice the shutdown ignores errors.
constexpr int shutdown_turns_max = 2000;

} // namespace

struct incarnation::program_thread {
  program_thread(incarnation& of, std::function<void()> body) : of(of), os(std::move(body)) {}

  [[nodiscard]] bool is_due(sim::world_time now) const {
    return !os.started() || (deadline && *deadline <= now) || (condition != nullptr && (*condition)());
  }

  incarnation& of;
  turn_thread os;
  std::function<void()> ended;
  // -- while it is parked ---
  const std::function<bool()>* condition = nullptr;
  std::optional<sim::world_time> deadline;
  bool queued = false; // as an item of the process
};

thread_local incarnation::program_thread* incarnation::calling_thread = nullptr;

class incarnation::thread_handle final : public client::spawned_thread {
public:
  explicit thread_handle(std::shared_ptr<program_thread> thread)
      : keep_(thread->of.shared_from_this()), thread_(std::move(thread)) {}

  void join() override {
    const std::function<bool()> ended = [this] { return thread_->os.ended(); };
    if (thread_->of.is_reachable() && !ended()) thread_->of.block(&ended, std::nullopt);
  }

private:
  std::shared_ptr<runtime> keep_;
  std::shared_ptr<program_thread> thread_;
};

incarnation::incarnation(scheduler& in, sim::machine& on, sim::sim_disk& disk, std::string name)
    : scheduler_(in), machine_(on), disk_(disk.env()), name_(std::move(name)),
      process_(std::make_unique<threaded_process>(in.world(), on, name_)) {}

// -- threads ---

void incarnation::start(std::function<void()> body, std::function<void()> ended) {
  add_thread(std::move(body))->ended = std::move(ended);
}

std::unique_ptr<client::spawned_thread> incarnation::spawn(std::function<void()> body) {
  return std::make_unique<thread_handle>(acting().add_thread(std::move(body)));
}

std::shared_ptr<incarnation::program_thread> incarnation::add_thread(std::function<void()> body) {
  auto& added = threads_.emplace_back();
  added = std::make_shared<program_thread>(*this, [this, &added, body = std::move(body)] {
    calling_thread = added.get();
    client::set_current_runtime(this);
    run_body(body);
  });
  return added;
}

void incarnation::run_body(const std::function<void()>& body) {
  try {
    body();
  } catch (const std::exception& e) {
    scheduler_.world().say(joined(name_, " throws: ", e.what()));
    scheduler_.fail(std::current_exception());
  } catch (...) {
    scheduler_.world().say(name_ + " throws, or an assertion in it has failed");
    scheduler_.fail(std::current_exception());
  }
}

void incarnation::wake_due_threads() {
  const auto now = scheduler_.world().now();
  for (const auto& thread : threads_) {
    if (thread->queued || !thread->is_due(now)) continue;
    thread->queued = true;
    process_->add_io([this, due = thread.get()] { resume(*due); });
  }
}

void incarnation::resume(program_thread& thread) {
  thread.queued = false;
  scheduler_.count_turn();
  if (!thread.os.resume(scheduler_.yield_timeout())) scheduler_.abort_stuck(name_);
  if (!thread.os.ended()) {
    const auto until = static_cast<uint64_t>(thread.deadline.value_or(0));
    return scheduler_.record(name_, deed::kind::waits, until + process_->loop().posted());
  }
  scheduler_.record(name_, deed::kind::returns, 0);
  const auto ended = std::move(thread.ended);
  threads_.remove_if([&](const auto& each) { return each.get() == &thread; });
  if (ended && phase_ == phase::running) ended();
}

// -- waiting ---

incarnation& incarnation::acting() {
  for (const auto& each : scheduler_.incarnations())
    if (each->phase_ != phase::over && each->process_->loop().entered()) return *each;
  return *this;
}

bool incarnation::in_callback() const {
  return calling_thread != nullptr ? calling_thread->of.process_->loop().entered()
                                   : !scheduler_.is_test_code();
}

void incarnation::block(const std::function<bool()>* condition, std::optional<duration> limit) {
  if (in_callback()) {
    const auto why = "a callback of " + acting().name_ + " waits; callbacks must return at once";
    scheduler_.fail(why);
    throw failure{why};
  }
  if (calling_thread == nullptr) return run_world_for_test(condition, limit);
  auto& thread = *calling_thread;
  thread.condition = condition;
  thread.deadline.reset();
  if (limit) {
    thread.deadline = scheduler_.after(*limit);
    scheduler_.world().time().at(*thread.deadline, [] {}); // so that time does not jump beyond it
  }
  thread.os.yield();
}

void incarnation::run_world_for_test(const std::function<bool()>* condition, std::optional<duration> limit) {
  const auto holds = [condition] { return condition != nullptr && (*condition)(); };
  scheduler_.run(holds, scheduler_.after(limit.value_or(test_wait_max)));
  if (limit || holds()) return;
  scheduler_.throw_failure();
  throw failure{
      "the test has waited for a virtual hour: for a thread that does not end, or for a killed program"};
}

void incarnation::wait(std::unique_lock<std::mutex>& lock, std::condition_variable& signal,
                       const std::function<bool()>& condition, std::optional<duration> limit) {
  if (!client::current_runtime().is_simulated())
    return client::system_runtime().wait(lock, signal, condition, limit);
  if (condition()) return;
  lock.unlock();
  const auto relock = kj::defer([&lock] { lock.lock(); });
  block(&condition, limit);
}

void incarnation::sleep_for(duration time) {
  block(nullptr, std::max(time, call_cost));
  // Else a test that sleeps until a program has done something would sleep for ever once that has failed.
  if (scheduler_.is_test_code() && std::uncaught_exceptions() == 0) scheduler_.throw_failure();
}

void incarnation::run_on(io_loop& loop, std::function<void()> task) {
  const auto ran = std::make_shared<bool>(false);
  loop.post([ran, task = std::move(task)] {
    const auto mark = kj::defer([&ran] { *ran = true; });
    task();
  });
  const std::function<bool()> done = [&ran] { return *ran; };
  block(&done, std::nullopt);
}

// -- the client's calls ---

std::unique_ptr<network> incarnation::make_network() {
  return scheduler_.world().net().at(machine_, process_->shared_loop());
}

bool incarnation::on_loop(std::thread::id /*loop_thread*/) const {
  return is_reachable() && process_->loop().entered();
}

bool incarnation::is_reachable() const {
  return client::current_runtime().is_simulated()
         && (phase_ == phase::running || phase_ == phase::shutting_down);
}

client::result<void> incarnation::begin_call() {
  const auto refusal = [](ec code, std::string message, const char* hint) {
    client::error why{code, std::move(message)};
    why.hint = hint;
    return why;
  };
  const auto ended = [&] { return refusal(ec::shutting_down, name_ + " has ended with its world", ""); };
  if (phase_ == phase::over) return ended();
  if (!client::current_runtime().is_simulated())
    return refusal(ec::invalid_argument,
                   "a thread that the test kit does not run uses a connection of " + name_,
                   "start it as pessoa::thread, not as std::thread");
  if (phase_ == phase::halted)
    return refusal(ec::shutting_down, "the connection belongs to an ended run of " + name_,
                   "connect inside the program, at each start");
  if (!in_callback()) {
    if (&client::current_runtime() != this)
      return refusal(ec::invalid_argument, "the connection belongs to " + name_,
                     "let each program connect by itself, so that faults can strike its connections");
    block(nullptr, call_cost);
  }
  if (phase_ == phase::shutting_down) return ended();
  // Else a test that polls for the records of a failed program would poll for ever. Destructors come here, so no exception.
  if (scheduler_.is_test_code() && scheduler_.has_failure())
    return refusal(ec::shutting_down, "the test has failed",
                   "run_until() or the world's end throws the cause");
  return {};
}

void incarnation::on_fatal(const std::string& what) {
  if (scheduler_.is_test_code()) scheduler_.throw_failure();
  const auto why = acting().name_ + " calls " + what;
  if (in_callback()) scheduler_.fail(why); // the loop may swallow the exception
  throw failure{why};
}

// -- the end ---

void incarnation::halt() {
  if (phase_ != phase::running) return;
  phase_ = phase::halted;
  scheduler_.remove_from_running(*this);
  scheduler_.world().remove(*process_);
}

void incarnation::drain_loop() {
  auto& loop = process_->loop();
  while (!closers_.empty() || loop.posted() > 0 || loop.woken() > 0) {
    try {
      if (!closers_.empty()) {
        const auto close = std::move(closers_.back());
        closers_.pop_back();
        loop.enter(close);
      } else if (loop.posted() > 0) {
        loop.run_posted();
      } else {
        loop.run_woken(0);
      }
    } catch (...) { // a callback's, at the error that the shutdown gave it; the test is over
    }
  }
}

bool incarnation::shut_down() {
  const auto inside = scheduler_.stepping();
  halt();
  phase_ = phase::shutting_down;
  threads_.remove_if([](const auto& thread) { return thread->ended && !thread->os.started(); });
  stop_.request_stop();
  const auto now = scheduler_.world().now();
  for (int turn = 0; turn < shutdown_turns_max; ++turn) {
    drain_loop();
    const auto next = std::ranges::find_if(
        threads_, [now](const auto& each) { return each->deadline || each->is_due(now); });
    if (next == threads_.end()) break;
    auto& thread = **next;
    threads_.splice(threads_.end(), threads_, next); // in turn
    if (!thread.is_due(now) && skipped_ < time_max) skipped_ += duration{*thread.deadline - now};
    resume(thread);
  }
  drain_loop();
  phase_ = phase::over;
  process_.reset();
  const bool all_ended = threads_.empty();
  threads_.clear();
  return all_ended;
}

} // namespace pessoa::testkit
